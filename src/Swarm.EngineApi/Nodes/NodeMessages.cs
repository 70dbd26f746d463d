// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using Swarm.EngineApi.Services.Specs;

namespace Swarm.EngineApi.Nodes;

/// <summary>A cluster node.</summary>
internal sealed record DockerNode : DockerObject
{
    public DockerNodeSpec Spec { get; set; } = new();

    public DockerNodeDescription Description { get; set; } = new();

    public DockerNodeStatus Status { get; set; } = new();

    /// <summary>Gets or sets the manager status, or null for a worker.</summary>
    [OmitEmpty]
    public DockerManagerStatus? ManagerStatus { get; set; }
}

/// <summary>A node's user-configurable settings.</summary>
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

    [JsonPropertyName("CSIInfo")]
    [OmitEmpty]
    public List<DockerNodeStorage>? CsiInfo { get; set; }
}

/// <summary>A node's container engine.</summary>
[OmitEmpty]
internal sealed record DockerEngineDescription
{
    public string EngineVersion { get; set; } = "";

    public Dictionary<string, string>? Labels { get; set; }

    public List<DockerPluginDescription>? Plugins { get; set; }
}

/// <summary>An engine plugin.</summary>
[OmitEmpty]
internal sealed record DockerPluginDescription
{
    public string Type { get; set; } = "";

    public string Name { get; set; } = "";
}

/// <summary>A storage plugin on a node.</summary>
[OmitEmpty]
internal sealed record DockerNodeStorage
{
    public string PluginName { get; set; } = "";

    /// <summary>Gets or sets the ID that the plugin assigned to the node.</summary>
    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    public long MaxVolumesPerNode { get; set; }

    public DockerTopology? AccessibleTopology { get; set; }
}

/// <summary>A location in a storage topology, such as a region and zone.</summary>
internal sealed record DockerTopology
{
    [OmitEmpty]
    public Dictionary<string, string>? Segments { get; set; }
}

/// <summary>The state of a node.</summary>
[OmitEmpty]
internal sealed record DockerNodeStatus
{
    /// <summary>Gets or sets the state: unknown, down, ready or disconnected.</summary>
    public string State { get; set; } = "";

    public string Message { get; set; } = "";

    public string Addr { get; set; } = "";
}

/// <summary>The state of a manager.</summary>
[OmitEmpty]
internal sealed record DockerManagerStatus
{
    public bool Leader { get; set; }

    /// <summary>Gets or sets the manager's reachability from the leader: unknown, unreachable or reachable.</summary>
    public string Reachability { get; set; } = "";

    public string Addr { get; set; } = "";
}
