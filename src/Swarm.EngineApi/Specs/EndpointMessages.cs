// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>The addresses and ports assigned to a service.</summary>
internal sealed record DockerEndpoint
{
    public DockerEndpointSpec Spec { get; set; } = new();

    [OmitEmpty]
    public List<DockerPortConfig>? Ports { get; set; }

    [JsonPropertyName("VirtualIPs")]
    [OmitEmpty]
    public List<DockerVirtualIp>? VirtualIps { get; set; }
}

/// <summary>Specifies how a service is exposed.</summary>
[OmitEmpty]
internal sealed record DockerEndpointSpec
{
    /// <summary>Gets or sets the mode: <c>vip</c> or <c>dnsrr</c>.</summary>
    public string Mode { get; set; } = "";

    public List<DockerPortConfig>? Ports { get; set; }
}

/// <summary>A service or task port.</summary>
[OmitEmpty]
internal sealed record DockerPortConfig
{
    public string Name { get; set; } = "";

    /// <summary>Gets or sets the protocol: <c>tcp</c>, <c>udp</c> or <c>sctp</c>.</summary>
    public string Protocol { get; set; } = "";

    public uint TargetPort { get; set; }

    public uint PublishedPort { get; set; }

    /// <summary>Gets or sets how the port is published: <c>ingress</c> or <c>host</c>.</summary>
    public string PublishMode { get; set; } = "";
}

/// <summary>A service's virtual IP address on one network.</summary>
[OmitEmpty]
internal sealed record DockerVirtualIp
{
    [JsonPropertyName("NetworkID")]
    public string NetworkId { get; set; } = "";

    public string Addr { get; set; } = "";
}

/// <summary>Specifies a network to attach to.</summary>
[OmitEmpty]
internal sealed record DockerNetworkAttachmentConfig
{
    /// <summary>Gets or sets the network ID. Clients can send the name instead.</summary>
    public string Target { get; set; } = "";

    public List<string>? Aliases { get; set; }

    public Dictionary<string, string>? DriverOpts { get; set; }
}

/// <summary>The ports that a task publishes on its node.</summary>
internal sealed record DockerPortStatus
{
    [OmitEmpty]
    public List<DockerPortConfig>? Ports { get; set; }
}
