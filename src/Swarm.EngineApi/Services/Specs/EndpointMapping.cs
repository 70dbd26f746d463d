// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using Protocol = Swarm.Api.PortConfig.Types.Protocol;
using PublishMode = Swarm.Api.PortConfig.Types.PublishMode;
using ResolutionMode = Swarm.Api.EndpointSpec.Types.ResolutionMode;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>Converts the addresses, ports and networks of services.</summary>
internal static class EndpointMapping
{
    /// <summary>Converts the assigned addresses and ports of a service.</summary>
    public static DockerEndpoint ToDocker(Endpoint? stored) => new()
    {
        Spec = ToDocker(stored?.Spec) ?? new DockerEndpointSpec(),
        Ports = ToDocker(stored?.Ports),
        VirtualIps = [.. (stored?.VirtualIps ?? []).Select(static v => new DockerVirtualIp { NetworkId = v.NetworkId, Addr = v.Addr })],
    };

    /// <summary>Converts the requested endpoint of a service.</summary>
    public static DockerEndpointSpec? ToDocker(EndpointSpec? stored) =>
        stored is null ? null : new DockerEndpointSpec { Mode = EnumText.Write(stored.Mode), Ports = ToDocker(stored.Ports) };

    /// <summary>Converts ports.</summary>
    public static List<DockerPortConfig> ToDocker(IEnumerable<PortConfig>? stored) => [.. (stored ?? []).Select(static p =>
        new DockerPortConfig
        {
            Name = p.Name,
            Protocol = EnumText.Write(p.Protocol),
            TargetPort = p.TargetPort,
            PublishedPort = p.PublishedPort,
            PublishMode = EnumText.Write(p.PublishMode),
        })];

    /// <summary>Converts requests for networks.</summary>
    public static List<DockerNetworkAttachmentConfig> ToDocker(IEnumerable<NetworkAttachmentConfig> stored) => [.. stored.Select(static n =>
        new DockerNetworkAttachmentConfig
        {
            Target = n.Target,
            Aliases = [.. n.Aliases],
            DriverOpts = ObjectMapping.CopyMap(n.DriverAttachmentOpts),
        })];

    /// <summary>Converts the requested endpoint of a service from a client.</summary>
    /// <exception cref="EngineApiException">A value is unknown.</exception>
    public static EndpointSpec? ToStored(DockerEndpointSpec? sent) => sent is null ? null : new EndpointSpec
    {
        Mode = sent.Mode switch
        {
            "vip" or "" => ResolutionMode.Vip,
            "dnsrr" => ResolutionMode.Dnsrr,
            _ => throw EngineApiException.BadRequest($"invalid resolution mode: \"{sent.Mode}\""),
        },
        Ports =
        {
            (sent.Ports ?? []).Select(static p => new PortConfig
            {
                Name = p.Name,
                Protocol = EnumText.Read<Protocol>(p.Protocol, "Protocol"),
                TargetPort = p.TargetPort,
                PublishedPort = p.PublishedPort,
                PublishMode = EnumText.Read<PublishMode>(p.PublishMode, "PublishMode"),
            }),
        },
    };

    /// <summary>Converts requests for networks from a client.</summary>
    public static IEnumerable<NetworkAttachmentConfig> ToStored(List<DockerNetworkAttachmentConfig>? sent) =>
        (sent ?? []).Select(static n => new NetworkAttachmentConfig
        {
            Target = n.Target,
            Aliases = { n.Aliases ?? [] },
            DriverAttachmentOpts = { n.DriverOpts ?? [] },
        });
}
