// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Defines the port through which gateways reach a container that does not publish its port. It is a port in host mode that only the tasks
/// have. So the spec of the service stays as the user wrote it. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class GatewayPort
{
    /// <summary>Gets the port in the container that the tasks of a spec need. 0 if they need none.</summary>
    public static uint Of(ServiceSpec? spec) => Find(spec?.Annotations, spec?.Task, spec?.Endpoint);

    /// <summary>Gets the port in the container that the spec of a task needs. 0 if it needs none.</summary>
    public static uint Of(ClusterTask task) => Find(task.ServiceAnnotations, task.Spec, task.Endpoint?.Spec);

    /// <summary>Adds the port to the ports of a new task, if it needs one. Its node selects the published number.</summary>
    /// <returns>The endpoint, or a copy with the port.</returns>
    public static Endpoint? AddTo(Endpoint? endpoint, ClusterTask task) =>
        Of(task) is > 0 and var port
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

    /// <summary>Checks whether a sticky service publishes its port through the routing mesh, and cannot have a port for the gateways.</summary>
    internal static bool IsStickyBehindMesh(ServiceSpec spec) =>
        spec.Task?.Container is null && FindStickyMeshPort(spec.Annotations, spec.Endpoint) is not null;

    private static uint Find(Annotations? service, TaskSpec? task, EndpointSpec? endpoint)
    {
        if (
            task?.Container is null
            || (LabelValues.Find(service, GatewayLabels.Host) ?? LabelValues.Find(service, GatewayLabels.Path)) is null
            || (bool.TryParse(LabelValues.Find(service, GatewayLabels.OpenPort), out bool isOpen) && !isOpen)
        )
        {
            return 0;
        }

        if (FindStickyMeshPort(service, endpoint) is { } balanced)
        {
            // The routing mesh would select another task for each connection.
            return balanced.TargetPort;
        }

        IEnumerable<PortConfig> ports = GetTcpPorts(endpoint);
        if (LabelValues.Find(service, GatewayLabels.Port) is not { } label)
        {
            if (ports.Any())
            {
                return 0;
            }

            if (LabelValues.Find(service, GatewayLabels.Protocol) == Uri.UriSchemeHttps)
            {
                return 443u;
            }

            return 80u;
        }

        uint number = (uint)(LabelValues.ParseNumber(label, ushort.MaxValue) ?? 0);
        return ports.Any(p => p.TargetPort == number || p.PublishedPort == number) ? 0 : number;
    }

    private static PortConfig? FindStickyMeshPort(Annotations? service, EndpointSpec? endpoint)
    {
        if (!bool.TryParse(LabelValues.Find(service, GatewayLabels.Sticky), out bool isSticky) || !isSticky)
        {
            return null;
        }

        PortConfig? port = Select(GetTcpPorts(endpoint), LabelValues.Find(service, GatewayLabels.Port));
        return port?.PublishMode == PortConfig.Types.PublishMode.Ingress ? port : null;
    }

    private static IEnumerable<PortConfig> GetTcpPorts(EndpointSpec? endpoint) =>
        (endpoint?.Ports ?? []).Where(static p => p.Protocol == PortConfig.Types.Protocol.Tcp);

    private static PortConfig? Select(IEnumerable<PortConfig> ports, string? label)
    {
        int? number = label is null ? null : LabelValues.ParseNumber(label, ushort.MaxValue);
        return ports.FirstOrDefault(p =>
            label is null || p.Name.Equals(label, StringComparison.OrdinalIgnoreCase) || p.TargetPort == number
        ) ?? ports.FirstOrDefault(p => p.PublishedPort == number);
    }
}
