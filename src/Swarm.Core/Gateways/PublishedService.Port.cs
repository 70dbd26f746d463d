// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

// The port that gateways use to reach a container whose port is not published. This host-mode port is added only to tasks, leaving the
// user's service spec unchanged.
public sealed partial record PublishedService
{
    /// <summary>
    /// The name under which a node reports a gateway port that it has bound to loopback. The published number is 0 if the engine's loopback
    /// interface may not be the node's.
    /// </summary>
    public const string LoopbackPortName = "gateway-loopback";

    /// <summary>The <see cref="NodeCapabilities"/> name of nodes that can reach a gateway port on loopback, and relay to one.</summary>
    public const string TunnelCapability = "backend-tunnels";

    /// <summary>The <see cref="NodeCapabilities"/> name of nodes whose container executor binds gateway ports to loopback.</summary>
    public const string LoopbackCapability = "loopback-ports";

    // The request differs from the report, because nodes without the capability report a port under its requested name.
    private const string PrivatePortName = "gateway-private";
    private const string OpenPortName = "gateway";

    /// <summary>Gets the container port that a service's tasks must expose to gateways, or 0 if none is needed.</summary>
    public static uint GetGatewayPort(ServiceSpec? spec) => FindGatewayPort(spec?.Annotations, spec?.Task, spec?.Endpoint);

    /// <summary>Gets the container port that a task must expose to gateways, or 0 if none is needed.</summary>
    public static uint GetGatewayPort(ClusterTask task) => FindGatewayPort(task.ServiceAnnotations, task.Spec, task.Endpoint?.Spec);

    /// <summary>Adds the gateway port to a new task's endpoint, if needed. The node picks the host port number.</summary>
    /// <param name="nodes">The cluster's nodes, which are read only if a port is needed.</param>
    /// <returns>A copy with the port added, or the original endpoint if no port is needed.</returns>
    public static Endpoint? AddGatewayPort(Endpoint? endpoint, ClusterTask task, Func<IEnumerable<Node>> nodes) =>
        GetGatewayPort(task) is > 0 and var port
            ? (endpoint ?? new Endpoint()).WithPorts([
                .. endpoint?.Ports ?? [],
                new PortConfig
                {
                    Name = nodes().Any(NeedsOpenPorts) ? OpenPortName : PrivatePortName,
                    TargetPort = port,
                    PublishMode = PortConfig.Types.PublishMode.Host,
                },
            ])
            : endpoint;

    /// <summary>Gets whether a node may run a gateway, or relay for one, but is too old to reach a port on loopback.</summary>
    public static bool NeedsOpenPorts(Node node) =>
        (node.Role == NodeRole.Manager || GatewayLabels.IsAllowedOn(node))
        && node.Status?.State != NodeStatus.Types.State.Down
        && Has(node, NodeCapabilities.Supervision)
        && !Has(node, TunnelCapability);

    /// <summary>Checks whether a port of a task's endpoint must be bound to loopback.</summary>
    public static bool IsPrivate(ClusterTask task, PortConfig port) =>
        port.Name == PrivatePortName && port.TargetPort == GetGatewayPort(task);

    /// <summary>Gets the gateway port that a task's node has bound to loopback, or null if there is none.</summary>
    public static PortConfig? FindLoopbackPort(ClusterTask task) =>
        task.Status?.PortStatus?.Ports.FirstOrDefault(static p => p.Name == LoopbackPortName);

    /// <summary>Checks whether a container's gateway port is open to other machines, although its node can bind one to loopback.</summary>
    public static bool CanClosePort(ClusterTask task, Node? node) =>
        GetGatewayPort(task) > 0
        && task.Status?.PortStatus?.Ports.Count > 0
        && FindLoopbackPort(task) is null
        && Has(node, LoopbackCapability);

    /// <summary>Checks whether a service has a host name or a path.</summary>
    public static bool IsPublished(Annotations? service) =>
        (service?.Labels.GetValueOrDefault(GatewayLabels.Host) ?? service?.Labels.GetValueOrDefault(GatewayLabels.Path)) is not null;

    /// <summary>Gets the part of a service's annotations that <see cref="IsBackendPort"/> reads.</summary>
    public static Annotations SelectPortLabels(Annotations service) =>
        new()
        {
            Labels =
            {
                service.Labels.Where(static l => l.Key is GatewayLabels.Host or GatewayLabels.Path or GatewayLabels.Port).ToDictionary(),
            },
        };

    /// <summary>Checks whether gateways forward a service's requests to a port that only the task's own node may be able to reach.</summary>
    /// <param name="service">The service's annotations.</param>
    public static bool IsBackendPort(Annotations? service, ClusterTask task, uint port)
    {
        if (port == 0 || !IsPublished(service))
        {
            return false;
        }

        if (task.Spec?.Container is not null)
        {
            return port == GetGatewayPort(task);
        }

        PortConfig[] reported = [.. (task.Status?.PortStatus?.Ports ?? []).Where(static p => p.Protocol == PortConfig.Types.Protocol.Tcp)];
        if (service!.Labels.TryGetValue(GatewayLabels.Port, out string? label))
        {
            return port == (SelectPort(reported, label)?.TargetPort ?? (uint?)TypedLabel.ParseNumber(label, 0, 65535));
        }

        // Without the label, the gateway uses the first port, or the one that matches its protocol.
        return reported.Where(static (p, i) => i == 0 || IsWebPort(p)).Any(p => p.TargetPort == port);
    }

    /// <summary>Checks whether a sticky service is published through the routing mesh and cannot have a dedicated gateway port.</summary>
    internal static bool IsStickyBehindMesh(ServiceSpec spec) =>
        spec.Task?.Container is null && FindStickyMeshPort(spec.Annotations, spec.Endpoint) is not null;

    private static bool Has(Node? node, string capability) =>
        node?.Description?.Engine?.Labels.ContainsKey(NodeCapabilities.Label(capability)) == true;

    private static bool IsWebPort(PortConfig port) =>
        port.TargetPort == 443
        || port.Name.Equals(Uri.UriSchemeHttp, StringComparison.OrdinalIgnoreCase)
        || port.Name.Equals(Uri.UriSchemeHttps, StringComparison.OrdinalIgnoreCase);

    private static uint FindGatewayPort(Annotations? service, TaskSpec? task, EndpointSpec? endpoint)
    {
        if (
            task?.Container is null
            || !IsPublished(service)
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
