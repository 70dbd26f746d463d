// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

// The port that gateways use to reach a container whose port is not published. This host-mode port is added only to tasks, leaving the
// user's service spec unchanged.
public sealed partial record PublishedService
{
    /// <summary>Gets the container port that a service's tasks must expose to gateways, or 0 if none is needed.</summary>
    public static uint GetGatewayPort(ServiceSpec? spec) => FindGatewayPort(spec?.Annotations, spec?.Task, spec?.Endpoint);

    /// <summary>Gets the container port that a task must expose to gateways, or 0 if none is needed.</summary>
    public static uint GetGatewayPort(ClusterTask task) => FindGatewayPort(task.ServiceAnnotations, task.Spec, task.Endpoint?.Spec);

    /// <summary>Adds the gateway port to a new task's endpoint, if needed. The node picks the host port number.</summary>
    /// <returns>A copy with the port added, or the original endpoint if no port is needed.</returns>
    public static Endpoint? AddGatewayPort(Endpoint? endpoint, ClusterTask task) =>
        GetGatewayPort(task) is > 0 and var port
            ? (endpoint ?? new Endpoint()).WithPorts([
                .. endpoint?.Ports ?? [],
                new PortConfig
                {
                    Name = "gateway",
                    TargetPort = port,
                    PublishMode = PortConfig.Types.PublishMode.Host,
                },
            ])
            : endpoint;

    /// <summary>Checks whether a sticky service is published through the routing mesh and cannot have a dedicated gateway port.</summary>
    internal static bool IsStickyBehindMesh(ServiceSpec spec) =>
        spec.Task?.Container is null && FindStickyMeshPort(spec.Annotations, spec.Endpoint) is not null;

    private static uint FindGatewayPort(Annotations? service, TaskSpec? task, EndpointSpec? endpoint)
    {
        if (
            task?.Container is null
            || (service?.Labels.GetValueOrDefault(GatewayLabels.Host) ?? service?.Labels.GetValueOrDefault(GatewayLabels.Path)) is null
            || (bool.TryParse(service?.Labels.GetValueOrDefault(GatewayLabels.OpenPort), out bool isOpen) && !isOpen)
        )
        {
            return 0;
        }

        if (FindStickyMeshPort(service, endpoint) is { } balanced)
        {
            // Bypass the routing mesh, which would break affinity by picking a different task for each connection.
            return balanced.TargetPort;
        }

        IEnumerable<PortConfig> ports = GetTcpPorts(endpoint);
        if (service?.Labels.GetValueOrDefault(GatewayLabels.Port) is not { } label)
        {
            if (ports.Any())
            {
                return 0;
            }

            if (service?.Labels.GetValueOrDefault(GatewayLabels.Protocol) == Uri.UriSchemeHttps)
            {
                return 443u;
            }

            return 80u;
        }

        uint number = (uint)(TypedLabel.ParseNumber(label, 0, 65535) ?? 0);
        return ports.Any(p => p.TargetPort == number || p.PublishedPort == number) ? 0 : number;
    }

    private static PortConfig? FindStickyMeshPort(Annotations? service, EndpointSpec? endpoint)
    {
        if (!bool.TryParse(service?.Labels.GetValueOrDefault(GatewayLabels.Sticky), out bool isSticky) || !isSticky)
        {
            return null;
        }

        PortConfig? port = SelectPort(GetTcpPorts(endpoint), service?.Labels.GetValueOrDefault(GatewayLabels.Port));
        return port?.PublishMode == PortConfig.Types.PublishMode.Ingress ? port : null;
    }

    private static IEnumerable<PortConfig> GetTcpPorts(EndpointSpec? endpoint) =>
        (endpoint?.Ports ?? []).Where(static p => p.Protocol == PortConfig.Types.Protocol.Tcp);

    private static PortConfig? SelectPort(IEnumerable<PortConfig> ports, string? label)
    {
        int? number = label is null ? null : TypedLabel.ParseNumber(label, 0, 65535);
        return ports.FirstOrDefault(p =>
            label is null || p.Name.Equals(label, StringComparison.OrdinalIgnoreCase) || p.TargetPort == number
        ) ?? ports.FirstOrDefault(p => p.PublishedPort == number);
    }
}
