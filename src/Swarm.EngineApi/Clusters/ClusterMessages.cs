// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;

namespace Swarm.EngineApi.Clusters;

/// <summary>A cluster. The description of a node contains it without join tokens.</summary>
internal sealed record DockerSwarm
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public DockerObjectVersion Version { get; set; } = new();

    public string CreatedAt { get; set; } = "";

    public string UpdatedAt { get; set; } = "";

    public DockerSwarmSpec Spec { get; set; } = new();

    [JsonPropertyName("TLSInfo")]
    public DockerTlsInfo TlsInfo { get; set; } = new();

    public bool RootRotationInProgress { get; set; }

    public List<string>? DefaultAddrPool { get; set; }

    public uint SubnetSize { get; set; }

    public uint DataPathPort { get; set; }

    [OmitEmpty]
    public DockerJoinTokens? JoinTokens { get; set; }
}

/// <summary>The tokens that new nodes need.</summary>
internal sealed record DockerJoinTokens
{
    public string Worker { get; set; } = "";

    public string Manager { get; set; } = "";
}

/// <summary>The settings of a cluster.</summary>
internal sealed record DockerSwarmSpec
{
    [OmitEmpty]
    public string Name { get; set; } = "";

    public Dictionary<string, string>? Labels { get; set; }

    public DockerOrchestrationConfig? Orchestration { get; set; }

    public DockerRaftConfig? Raft { get; set; }

    public DockerDispatcherConfig? Dispatcher { get; set; }

    [JsonPropertyName("CAConfig")]
    public DockerCaConfig? CaConfig { get; set; }

    public DockerTaskDefaults? TaskDefaults { get; set; }

    public DockerEncryptionConfig? EncryptionConfig { get; set; }
}

/// <summary>The settings of orchestration.</summary>
internal sealed record DockerOrchestrationConfig
{
    [OmitEmpty]
    public long? TaskHistoryRetentionLimit { get; set; }
}

/// <summary>The settings of Raft.</summary>
internal sealed record DockerRaftConfig
{
    [OmitEmpty]
    public ulong SnapshotInterval { get; set; }

    [OmitEmpty]
    public ulong? KeepOldSnapshots { get; set; }

    [OmitEmpty]
    public ulong LogEntriesForSlowFollowers { get; set; }

    public uint ElectionTick { get; set; }

    public uint HeartbeatTick { get; set; }
}

/// <summary>The settings of the dispatcher.</summary>
internal sealed record DockerDispatcherConfig
{
    /// <summary>Gets or sets the time between heartbeats in nanoseconds.</summary>
    [OmitEmpty]
    public long HeartbeatPeriod { get; set; }
}

/// <summary>The settings of the certificate authority.</summary>
internal sealed record DockerCaConfig
{
    /// <summary>Gets or sets the validity period of node certificates in nanoseconds.</summary>
    [OmitEmpty]
    public long NodeCertExpiry { get; set; }

    [OmitEmpty]
    [JsonPropertyName("ExternalCAs")]
    public List<DockerExternalCa>? ExternalCas { get; set; }

    /// <summary>Gets or sets a new root certificate. Responses do not contain it.</summary>
    [OmitEmpty]
    [JsonPropertyName("SigningCACert")]
    public string SigningCaCert { get; set; } = "";

    /// <summary>Gets or sets the key of the new root certificate. Responses do not contain it.</summary>
    [OmitEmpty]
    [JsonPropertyName("SigningCAKey")]
    public string SigningCaKey { get; set; } = "";

    /// <summary>Gets or sets a counter. A new value replaces the root certificate.</summary>
    [OmitEmpty]
    public ulong ForceRotate { get; set; }
}

/// <summary>An external authority that signs certificates.</summary>
internal sealed record DockerExternalCa
{
    public string Protocol { get; set; } = "";

    [JsonPropertyName("URL")]
    public string Url { get; set; } = "";

    [OmitEmpty]
    public Dictionary<string, string>? Options { get; set; }

    [JsonPropertyName("CACert")]
    public string CaCert { get; set; } = "";
}

/// <summary>Defaults for tasks.</summary>
internal sealed record DockerTaskDefaults
{
    [OmitEmpty]
    public DockerDriver? LogDriver { get; set; }
}

/// <summary>The settings for encrypting stored data.</summary>
internal sealed record DockerEncryptionConfig
{
    public bool AutoLockManagers { get; set; }
}
