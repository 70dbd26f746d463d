// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using Swarm.EngineApi.Services.Specs;

namespace Swarm.EngineApi.Nodes;

/// <summary>A node of the cluster.</summary>
internal sealed record DockerNode
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public DockerObjectVersion Version { get; set; } = new();

    public string CreatedAt { get; set; } = "";

    public string UpdatedAt { get; set; } = "";

    public DockerNodeSpec Spec { get; set; } = new();

    public DockerNodeDescription Description { get; set; } = new();

    public DockerNodeStatus Status { get; set; } = new();

    /// <summary>Gets or sets the status as a manager. Null for a worker.</summary>
    [OmitEmpty]
    public DockerManagerStatus? ManagerStatus { get; set; }
}

/// <summary>The settings of a node that users can change.</summary>
internal sealed record DockerNodeSpec
{
    [OmitEmpty]
    public string Name { get; set; } = "";

    public Dictionary<string, string>? Labels { get; set; }

    /// <summary>Gets or sets the role: worker or manager.</summary>
    [OmitEmpty]
    public string Role { get; set; } = "";

    /// <summary>Gets or sets the availability: active, pause or drain.</summary>
    [OmitEmpty]
    public string Availability { get; set; } = "";
}

/// <summary>The description that a node reports.</summary>
internal sealed record DockerNodeDescription
{
    [OmitEmpty]
    public string Hostname { get; set; } = "";

    public DockerPlatform Platform { get; set; } = new();

    public DockerResources Resources { get; set; } = new();

    public DockerEngineDescription Engine { get; set; } = new();

    [JsonPropertyName("TLSInfo")]
    public DockerTlsInfo TlsInfo { get; set; } = new();

    /// <summary>Gets or sets the storage plugins of the node.</summary>
    [JsonPropertyName("CSIInfo")]
    [OmitEmpty]
    public List<DockerNodeStorage>? CsiInfo { get; set; }
}

/// <summary>The engine of a node.</summary>
internal sealed record DockerEngineDescription
{
    [OmitEmpty]
    public string EngineVersion { get; set; } = "";

    [OmitEmpty]
    public Dictionary<string, string>? Labels { get; set; }

    [OmitEmpty]
    public List<DockerPluginDescription>? Plugins { get; set; }
}

/// <summary>A plugin of an engine.</summary>
internal sealed record DockerPluginDescription
{
    [OmitEmpty]
    public string Type { get; set; } = "";

    [OmitEmpty]
    public string Name { get; set; } = "";
}

/// <summary>A storage plugin of a node.</summary>
internal sealed record DockerNodeStorage
{
    [OmitEmpty]
    public string PluginName { get; set; } = "";

    /// <summary>Gets or sets the id that the plugin gave to the node.</summary>
    [JsonPropertyName("NodeID")]
    [OmitEmpty]
    public string NodeId { get; set; } = "";

    [OmitEmpty]
    public long MaxVolumesPerNode { get; set; }

    [OmitEmpty]
    public DockerTopology? AccessibleTopology { get; set; }
}

/// <summary>A place in the topology of a storage system, for example a region and a zone.</summary>
internal sealed record DockerTopology
{
    [OmitEmpty]
    public Dictionary<string, string>? Segments { get; set; }
}

/// <summary>The state of a node.</summary>
internal sealed record DockerNodeStatus
{
    /// <summary>Gets or sets the state: unknown, down, ready or disconnected.</summary>
    [OmitEmpty]
    public string State { get; set; } = "";

    [OmitEmpty]
    public string Message { get; set; } = "";

    [OmitEmpty]
    public string Addr { get; set; } = "";
}

/// <summary>The state of a manager.</summary>
internal sealed record DockerManagerStatus
{
    [OmitEmpty]
    public bool Leader { get; set; }

    /// <summary>Gets or sets whether the leader reaches the manager: unknown, unreachable or reachable.</summary>
    [OmitEmpty]
    public string Reachability { get; set; } = "";

    [OmitEmpty]
    public string Addr { get; set; } = "";
}
