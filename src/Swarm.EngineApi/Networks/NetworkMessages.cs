// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;

namespace Swarm.EngineApi.Networks;

/// <summary>A network as returned by the <c>/networks</c> routes. Networks embedded in a task use a different shape.</summary>
internal sealed record DockerNetworkResource
{
    public string Name { get; set; } = "";

    public string Id { get; set; } = "";

    public string Created { get; set; } = "";

    public string Scope { get; set; } = "";

    public string Driver { get; set; } = "";

    [JsonPropertyName("EnableIPv4")]
    public bool EnableIpv4 { get; set; }

    [JsonPropertyName("EnableIPv6")]
    public bool EnableIpv6 { get; set; }

    [JsonPropertyName("IPAM")]
    public DockerAddressManagement Ipam { get; set; } = new();

    public bool Internal { get; set; }

    public bool Attachable { get; set; }

    public bool Ingress { get; set; }

    public DockerNetworkSource ConfigFrom { get; set; } = new();

    public bool ConfigOnly { get; set; }

    /// <summary>Gets or sets this node's containers on the network, as reported by the engine.</summary>
    public JsonElement? Containers { get; set; }

    public Dictionary<string, string>? Options { get; set; }

    public Dictionary<string, string>? Labels { get; set; }

    /// <summary>Gets or sets the nodes with tasks in the network.</summary>
    [OmitEmpty]
    public List<DockerNetworkPeer>? Peers { get; set; }

    /// <summary>Gets or sets the services in the network, by name.</summary>
    [OmitEmpty]
    public SortedDictionary<string, DockerNetworkService>? Services { get; set; }
}

/// <summary>A network's IP address management (IPAM) settings.</summary>
internal sealed record DockerAddressManagement
{
    public string Driver { get; set; } = "";

    public Dictionary<string, string>? Options { get; set; }

    public List<DockerAddressRange>? Config { get; set; }
}

/// <summary>An address range within a network.</summary>
[OmitEmpty]
internal sealed record DockerAddressRange
{
    public string Subnet { get; set; } = "";

    [JsonPropertyName("IPRange")]
    public string IpRange { get; set; } = "";

    public string Gateway { get; set; } = "";

    /// <summary>Gets or sets the reserved addresses that are never assigned to tasks, keyed by name.</summary>
    public Dictionary<string, string>? AuxiliaryAddresses { get; set; }
}

/// <summary>A node with tasks in a network.</summary>
internal sealed record DockerNetworkPeer
{
    public string Name { get; set; } = "";

    [JsonPropertyName("IP")]
    public string Ip { get; set; } = "";
}

/// <summary>A service in a network.</summary>
internal sealed record DockerNetworkService
{
    /// <summary>Gets or sets the virtual IP, or an empty string if clients connect directly to tasks.</summary>
    [JsonPropertyName("VIP")]
    public string Vip { get; set; } = "";

    public List<string> Ports { get; set; } = [];

    [JsonPropertyName("LocalLBIndex")]
    public int LocalBalancerIndex { get; set; }

    public List<DockerNetworkTask> Tasks { get; set; } = [];
}

/// <summary>A task in a network.</summary>
internal sealed record DockerNetworkTask
{
    public string Name { get; set; } = "";

    [JsonPropertyName("EndpointID")]
    public string EndpointId { get; set; } = "";

    [JsonPropertyName("EndpointIP")]
    public string EndpointIp { get; set; } = "";

    public Dictionary<string, string>? Info { get; set; }
}

/// <summary>A request to create a network.</summary>
internal sealed record DockerNetworkRequest
{
    public string Name { get; set; } = "";

    public string Driver { get; set; } = "";

    /// <summary>Gets or sets the scope: swarm, local, or empty for the driver's default.</summary>
    public string Scope { get; set; } = "";

    [JsonPropertyName("EnableIPv4")]
    public bool? EnableIpv4 { get; set; }

    [JsonPropertyName("EnableIPv6")]
    public bool? EnableIpv6 { get; set; }

    [JsonPropertyName("IPAM")]
    public DockerAddressManagement? Ipam { get; set; }

    public bool Internal { get; set; }

    public bool Attachable { get; set; }

    public bool Ingress { get; set; }

    public DockerNetworkSource? ConfigFrom { get; set; }

    public Dictionary<string, string>? Options { get; set; }

    public Dictionary<string, string>? Labels { get; set; }
}

/// <summary>The response to a network prune request.</summary>
internal sealed record DockerNetworksPruned
{
    public List<string>? NetworksDeleted { get; set; }
}

/// <summary>The response to a network creation request.</summary>
internal sealed record DockerNetworkCreated
{
    public string Id { get; set; } = "";

    public string Warning { get; set; } = "";
}
