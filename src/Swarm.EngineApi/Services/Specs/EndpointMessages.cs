// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;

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
