// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Networks;
using Swarm.EngineApi.Objects;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>The assigned addresses and ports of a service.</summary>
internal sealed record DockerEndpoint
{
    public DockerEndpointSpec Spec { get; set; } = new();

    [OmitEmpty]
    public List<DockerPortConfig>? Ports { get; set; }

    [JsonPropertyName("VirtualIPs")]
    [OmitEmpty]
    public List<DockerVirtualIp>? VirtualIps { get; set; }
}

/// <summary>The requested way to access a service.</summary>
internal sealed record DockerEndpointSpec
{
    /// <summary>Gets or sets the mode: <c>vip</c> or <c>dnsrr</c>.</summary>
    [OmitEmpty]
    public string Mode { get; set; } = "";

    [OmitEmpty]
    public List<DockerPortConfig>? Ports { get; set; }
}

/// <summary>A port of a service or task.</summary>
internal sealed record DockerPortConfig
{
    [OmitEmpty]
    public string Name { get; set; } = "";

    /// <summary>Gets or sets the protocol: <c>tcp</c>, <c>udp</c> or <c>sctp</c>.</summary>
    [OmitEmpty]
    public string Protocol { get; set; } = "";

    [OmitEmpty]
    public uint TargetPort { get; set; }

    [OmitEmpty]
    public uint PublishedPort { get; set; }

    /// <summary>Gets or sets where the port is open: <c>ingress</c> or <c>host</c>.</summary>
    [OmitEmpty]
    public string PublishMode { get; set; } = "";
}

/// <summary>The address of a service in one network.</summary>
internal sealed record DockerVirtualIp
{
    [JsonPropertyName("NetworkID")]
    [OmitEmpty]
    public string NetworkId { get; set; } = "";

    [OmitEmpty]
    public string Addr { get; set; } = "";
}

/// <summary>Requests a connection to a network.</summary>
internal sealed record DockerNetworkAttachmentConfig
{
    /// <summary>Gets or sets the id of the network. Clients can also send its name.</summary>
    [OmitEmpty]
    public string Target { get; set; } = "";

    [OmitEmpty]
    public List<string>? Aliases { get; set; }

    [OmitEmpty]
    public Dictionary<string, string>? DriverOpts { get; set; }
}

/// <summary>The connection of a task to a network.</summary>
internal sealed record DockerNetworkAttachment
{
    public DockerAttachedNetwork Network { get; set; } = new();

    [OmitEmpty]
    public List<string>? Addresses { get; set; }
}

/// <summary>A network, in the form that only tasks contain.</summary>
internal sealed record DockerAttachedNetwork
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public DockerObjectVersion Version { get; set; } = new();

    public string CreatedAt { get; set; } = "";

    public string UpdatedAt { get; set; } = "";

    public DockerAttachedNetworkSpec Spec { get; set; } = new();

    public DockerDriver DriverState { get; set; } = new();

    [JsonPropertyName("IPAMOptions")]
    [OmitEmpty]
    public DockerAttachedIpam? IpamOptions { get; set; }
}

/// <summary>The desired state of a network, in the form that only tasks contain.</summary>
internal sealed record DockerAttachedNetworkSpec
{
    [OmitEmpty]
    public string Name { get; set; } = "";

    public Dictionary<string, string>? Labels { get; set; }

    [OmitEmpty]
    public DockerDriver? DriverConfiguration { get; set; }

    [JsonPropertyName("IPv6Enabled")]
    [OmitEmpty]
    public bool Ipv6Enabled { get; set; }

    [OmitEmpty]
    public bool Internal { get; set; }

    [OmitEmpty]
    public bool Attachable { get; set; }

    [OmitEmpty]
    public bool Ingress { get; set; }

    [JsonPropertyName("IPAMOptions")]
    [OmitEmpty]
    public DockerAttachedIpam? IpamOptions { get; set; }

    [OmitEmpty]
    public DockerNetworkSource? ConfigFrom { get; set; }

    [OmitEmpty]
    public string Scope { get; set; } = "";
}

/// <summary>The addresses of a network, in the form that only tasks contain.</summary>
internal sealed record DockerAttachedIpam
{
    public DockerDriver Driver { get; set; } = new();

    [OmitEmpty]
    public List<DockerAttachedSubnet>? Configs { get; set; }
}

/// <summary>A subnet of a network, in the form that only tasks contain.</summary>
internal sealed record DockerAttachedSubnet
{
    [OmitEmpty]
    public string Subnet { get; set; } = "";

    [OmitEmpty]
    public string Range { get; set; } = "";

    [OmitEmpty]
    public string Gateway { get; set; } = "";
}
