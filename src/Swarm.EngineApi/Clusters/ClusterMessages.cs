// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;

namespace Swarm.EngineApi.Clusters;

/// <summary>A cluster. Join tokens are omitted when it is embedded in <c>docker info</c> output.</summary>
internal sealed record DockerSwarm : DockerObject
{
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

/// <summary>The tokens that nodes use to join the cluster.</summary>
internal sealed record DockerJoinTokens
{
    public string Worker { get; set; } = "";

    public string Manager { get; set; } = "";
}

/// <summary>Cluster settings.</summary>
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

/// <summary>Orchestration settings.</summary>
internal sealed record DockerOrchestrationConfig
{
    [OmitEmpty]
    public long? TaskHistoryRetentionLimit { get; set; }
}

/// <summary>Raft settings.</summary>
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

/// <summary>Dispatcher settings.</summary>
internal sealed record DockerDispatcherConfig
{
    /// <summary>Gets or sets the time between heartbeats in nanoseconds.</summary>
    [OmitEmpty]
    public long HeartbeatPeriod { get; set; }
}

/// <summary>Certificate authority settings.</summary>
[OmitEmpty]
internal sealed record DockerCaConfig
{
    /// <summary>Gets or sets the validity period of node certificates in nanoseconds.</summary>
    public long NodeCertExpiry { get; set; }

    [JsonPropertyName("ExternalCAs")]
    public List<DockerExternalCa>? ExternalCas { get; set; }

    /// <summary>Gets or sets a new root certificate. Never included in responses.</summary>
    [JsonPropertyName("SigningCACert")]
    public string SigningCaCert { get; set; } = "";

    /// <summary>Gets or sets the new root certificate's key. Never included in responses.</summary>
    [JsonPropertyName("SigningCAKey")]
    public string SigningCaKey { get; set; } = "";

    /// <summary>Gets or sets a counter that triggers root CA rotation when changed.</summary>
    public ulong ForceRotate { get; set; }
}

/// <summary>An external certificate authority.</summary>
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

/// <summary>Encryption-at-rest settings.</summary>
internal sealed record DockerEncryptionConfig
{
    public bool AutoLockManagers { get; set; }
}

/// <summary>The node settings shared by init and join requests.</summary>
internal abstract record DockerEntryRequest
{
    public string ListenAddr { get; set; } = "";

    public string AdvertiseAddr { get; set; } = "";

    public string DataPathAddr { get; set; } = "";

    public string Availability { get; set; } = "";
}

/// <summary>A request to create a cluster.</summary>
internal sealed record DockerInitRequest : DockerEntryRequest
{
    public uint DataPathPort { get; set; }

    /// <summary>Gets or sets whether to recover from quorum loss by making this the only manager.</summary>
    public bool ForceNewCluster { get; set; }

    public DockerSwarmSpec? Spec { get; set; }

    public bool AutoLockManagers { get; set; }

    public List<string>? DefaultAddrPool { get; set; }

    public uint SubnetSize { get; set; }
}

/// <summary>A request to join a cluster.</summary>
internal sealed record DockerJoinRequest : DockerEntryRequest
{
    public List<string>? RemoteAddrs { get; set; }

    public string JoinToken { get; set; } = "";
}

/// <summary>The manager unlock key, used as both a request and a response body.</summary>
internal sealed record DockerUnlockKey
{
    public string UnlockKey { get; set; } = "";
}

/// <summary>A node's cluster membership, as shown by <c>docker info</c>.</summary>
internal sealed record DockerSwarmInfo
{
    // Matches Docker's warning, including line breaks.
    private static readonly string TwoManagers = """
        WARNING: Running Swarm in a two-manager configuration. This configuration provides
                 no fault tolerance, and poses a high risk to lose control over the cluster.
                 Refer to https://docs.docker.com/engine/swarm/admin_guide/ to configure the
                 Swarm for fault-tolerance.
        """.ReplaceLineEndings("\n");

    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    public string NodeAddr { get; set; } = "";

    public string LocalNodeState { get; set; } = "";

    /// <summary>Gets or sets whether this node can read and change the cluster.</summary>
    public bool ControlAvailable { get; set; }

    public string Error { get; set; } = "";

    public List<DockerPeer>? RemoteManagers { get; set; }

    [OmitEmpty]
    public int Nodes { get; set; }

    [OmitEmpty]
    public int Managers { get; set; }

    [OmitEmpty]
    public DockerSwarm? Cluster { get; set; }

    /// <summary>Gets warnings about the cluster's configuration.</summary>
    [OmitEmpty]
    public List<string>? Warnings => Managers == 2 ? [TwoManagers] : null;
}

/// <summary>A manager.</summary>
internal sealed record DockerPeer
{
    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    public string Addr { get; set; } = "";
}
