// SPDX-License-Identifier: Apache-2.0
using Riok.Mapperly.Abstractions;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Protocol = Swarm.Api.PortConfig.Types.Protocol;
using PublishMode = Swarm.Api.PortConfig.Types.PublishMode;
using ResolutionMode = Swarm.Api.EndpointSpec.Types.ResolutionMode;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>Converts service addresses, ports and networks.</summary>
[Mapper]
internal static partial class EndpointMapping
{
    public static partial DockerEndpoint ToDocker(Endpoint stored);

    public static partial DockerEndpointSpec ToDocker(EndpointSpec stored);

    public static partial DockerPortStatus ToDocker(PortStatus stored);

    public static partial List<DockerNetworkAttachmentConfig> ToDocker(IEnumerable<NetworkAttachmentConfig> stored);

    /// <exception cref="EngineApiException">A value is unknown.</exception>
    public static EndpointSpec? ToStored(DockerEndpointSpec? sent) =>
        sent is null
            ? null
            : new EndpointSpec
            {
                Mode = sent.Mode switch
                {
                    "vip" or "" => ResolutionMode.Vip,
                    "dnsrr" => ResolutionMode.Dnsrr,
                    _ => throw EngineApiException.BadRequest($"invalid resolution mode: \"{sent.Mode}\""),
                },
                Ports = { (sent.Ports ?? []).Select(ToStored) },
            };

    [MapProperty(nameof(DockerNetworkAttachmentConfig.DriverOpts), nameof(NetworkAttachmentConfig.DriverAttachmentOpts))]
    [MapperIgnoreTarget(nameof(NetworkAttachmentConfig.Addresses))]
    public static partial NetworkAttachmentConfig ToStored(DockerNetworkAttachmentConfig sent);

    [MapProperty(nameof(NetworkAttachmentConfig.DriverAttachmentOpts), nameof(DockerNetworkAttachmentConfig.DriverOpts))]
    private static partial DockerNetworkAttachmentConfig ToDocker(NetworkAttachmentConfig stored);

    private static partial PortConfig ToStored(DockerPortConfig sent);

    private static string ToText(ResolutionMode stored) => EnumText.Write(stored);

    private static string ToText(Protocol stored) => EnumText.Write(stored);

    private static Protocol ToProtocol(string sent) => EnumText.Read<Protocol>(sent, "Protocol");

    private static string ToText(PublishMode stored) => EnumText.Write(stored);

    private static PublishMode ToPublishMode(string sent) => EnumText.Read<PublishMode>(sent, "PublishMode");
}
