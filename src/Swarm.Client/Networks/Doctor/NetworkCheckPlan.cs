// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Decides which network checks to run. Has no side effects.</summary>
internal static class NetworkCheckPlan
{
    /// <summary>The maximum number of addresses that each node probes.</summary>
    public const int MaxAddresses = 1000;

    /// <summary>The maximum number of connections to one published port.</summary>
    private const int MaxConnections = 5;

    // Nothing listens on this port. Publishing it attaches the probe task to the ingress network.
    private const int UnusedPort = 9;

    /// <summary>Selects the networks to check.</summary>
    /// <returns>The networks, excluding the ingress network, which is checked implicitly.</returns>
    /// <exception cref="SwarmException">NotFound: a requested overlay network does not exist.</exception>
    public static IReadOnlyList<Network> SelectNetworks(NetworkSnapshot state, NetworkDoctorOptions options)
    {
        if (options.Networks.Count == 0)
        {
            HashSet<string> ofEngines = [.. state.DockerEngineNetworks.Select(static n => n.Id)];
            return [.. state.UsedNetworks.Where(n => !ofEngines.Contains(n.Id)).Take(NetworkDoctorOptions.MaxNetworks)];
        }

        return
        [
            .. options
                .Networks.Distinct(StringComparer.Ordinal)
                .Take(NetworkDoctorOptions.MaxNetworks)
                .Select(name =>
                    state.Networks.FirstOrDefault(n => (n.Spec?.Annotations?.Name == name || n.Id == name) && !n.IsNodeLocal())
                    ?? throw new SwarmException(
                        SwarmErrorCode.NotFound,
                        $"there is no overlay network named {name}. To list the networks, run 'swarmctl network ls' "
                            + "(in C#: Networks.ListAsync)."
                    )
                )
                .Where(static n => !n.IsIngress()),
        ];
    }

    /// <summary>Determines whether there is at least one network for the probe tasks to join.</summary>
    public static bool HasNetworks(NetworkSnapshot state, IReadOnlyList<Network> networks) =>
        networks.Count > 0 || state.Ingress is not null;

    /// <summary>Creates the checks for each node.</summary>
    /// <returns>The checks, in order: node health, service names and ports, then addresses.</returns>
    public static IReadOnlyList<NetworkCheck> CreateChecks(NetworkSnapshot state, IReadOnlyList<Network> networks)
    {
        var checks = new List<NetworkCheck> { new(NetworkCheckKind.Node, "networks") };
        foreach (Network network in networks)
        {
            foreach (Service service in GetServices(state, network))
            {
                checks.Add(new NetworkCheck(NetworkCheckKind.Name, NameIn(service, network)));
                checks.AddRange(
                    GetEndPoints(service, network).Select(static e => new NetworkCheck(NetworkCheckKind.Connection, e.ToString()))
                );
            }
        }

        // Skip local-only ports, which accept no connections on nodes where the service has no task.
        checks.AddRange(
            GetPorts(state)
                .Where(static p => p.NodeId.Length > 0 && IsIngress(p.Port) && !IsLocal(p.Service, p.Port))
                .Select(static p => new NetworkCheck(NetworkCheckKind.Port, p.Port.PublishedPort.ToString(CultureInfo.InvariantCulture)))
                .Distinct()
        );
        checks.AddRange(
            state
                .GetAddresses(IdsOf(state, networks))
                .Keys.Take(MaxAddresses)
                .Select(static a => new NetworkCheck(NetworkCheckKind.Address, a))
        );
        return checks;
    }

    /// <summary>Creates the global service that runs a probe task on each capable node.</summary>
    public static ServiceSpec CreateService(NetworkSnapshot state, IReadOnlyList<Network> networks, IReadOnlyList<NetworkCheck> checks)
    {
        var work = new InProcessSpec { Name = RuntimeNames.NetworkCheck, Args = { checks.Select(static c => c.ToString()) } };
        Swarm.Core.ServiceBuilder service = Swarm
            .Core.ServiceBuilder.Global(NetworkDoctor.ServiceName)
            .Runtime(RuntimeNames.NetworkCheck, work)
            .Configure(spec =>
                spec.Task.Networks.AddRange(
                    networks.Where(static n => !n.IsIngress()).Select(static n => new NetworkAttachmentConfig { Target = n.Id })
                )
            )
            .NeverRestart();
        return (state.Ingress is null ? service : service.Publish(0, UnusedPort)).Build();
    }

    /// <summary>Gets the published TCP ports of running services, with one target per node where the port should be open.</summary>
    public static IReadOnlyList<PublishedPortTarget> GetPorts(NetworkSnapshot state)
    {
        var targets = new List<PublishedPortTarget>();
        foreach (Service service in state.Services.OrderBy(NameOf, StringComparer.Ordinal))
        {
            ClusterTask[] tasks = [.. state.RunningTasksOf(service)];
            foreach (PortConfig port in service.Endpoint?.Ports ?? [])
            {
                if (tasks.Length > 0 && port.Protocol == PortConfig.Types.Protocol.Tcp)
                {
                    targets.AddRange(GetTargets(state, service, port, tasks));
                }
            }
        }

        return targets;
    }

    /// <summary>Gets the non-TCP published ports, which cannot be probed, in the form <c>30053/udp of dns</c>.</summary>
    public static IEnumerable<string> GetUncheckedPorts(NetworkSnapshot state) =>
        from service in state.Services.OrderBy(NameOf, StringComparer.Ordinal)
        where state.RunningTasksOf(service).Any()
        from port in service.Endpoint?.Ports ?? []
        where port.Protocol != PortConfig.Types.Protocol.Tcp && port.PublishedPort > 0
        select $"{port.PublishedPort}/{port.Protocol.ToString().ToLowerInvariant()} of {NameOf(service)}";

    /// <summary>Gets the services that have a running task in a network, ordered by name.</summary>
    public static IEnumerable<Service> GetServices(NetworkSnapshot state, Network network)
    {
        HashSet<string> ids =
        [
            .. state.RunningTasks.Where(t => t.Networks.Any(a => a.Network?.Id == network.Id)).Select(static t => t.ServiceId),
        ];
        return state.Services.Where(s => ids.Contains(s.Id)).OrderBy(NameOf, StringComparer.Ordinal);
    }

    /// <summary>Determines whether a probe task has finished, or is stuck waiting for an address or other allocation.</summary>
    public static bool HasFinished(ClusterTask task) =>
        task.ObservedState().IsTerminal() || (task.ObservedState() == TaskState.New && task.GetProblem().Length > 0);

    /// <summary>Gets a service's network-qualified DNS name, such as <c>web.front</c>.</summary>
    public static string NameIn(Service service, Network network) => $"{NameOf(service)}.{network.Spec?.Annotations?.Name}";

    /// <summary>Gets every combination of a service's virtual IPs on a network and its known TCP target ports.</summary>
    public static IEnumerable<IPEndPoint> GetEndPoints(Service service, Network network) =>
        from virtualAddress in service.Endpoint?.VirtualIps ?? []
        where virtualAddress.NetworkId == network.Id
        let address = NetworkObjects.ParseAddress(virtualAddress.Addr)
        where address is not null
        from port in service.Endpoint!.Ports
        where port.Protocol == PortConfig.Types.Protocol.Tcp
        select new IPEndPoint(address!, (int)port.TargetPort);

    /// <summary>Gets the IDs of the selected networks and the ingress network.</summary>
    public static IReadOnlySet<string> IdsOf(NetworkSnapshot state, IReadOnlyList<Network> networks) =>
        networks.Select(static n => n.Id).Append(state.Ingress?.Id ?? "").ToHashSet(StringComparer.Ordinal);

    public static string NameOf(Service service) => service.Spec?.Annotations?.Name ?? "";

    private static bool IsLocal(Service service, PortConfig port) => PublishOptions.Get(service.Spec?.Annotations, port).IsLocal;

    private static bool IsIngress(PortConfig port) => port.PublishMode == PortConfig.Types.PublishMode.Ingress;

    private static IEnumerable<PublishedPortTarget> GetTargets(NetworkSnapshot state, Service service, PortConfig port, ClusterTask[] tasks)
    {
        if (IsIngress(port) && PublishOptions.Get(service.Spec?.Annotations, port).HostAddress is { } separate)
        {
            // Other machines cannot reach a loopback address.
            var endPoint = new IPEndPoint(separate, (int)port.PublishedPort);
            return IPAddress.IsLoopback(separate) ? [] : [new PublishedPortTarget("", $"{separate}", endPoint, service, port, 1)];
        }

        bool isEverywhere = IsIngress(port) && !IsLocal(service, port);
        Dictionary<string, Node> nodes = state.Nodes.ToDictionary(static n => n.Id);
        return from node in state.ReadyNodes
            where !IsIngress(port) || node.HasNetworkDriver(NetworkObjects.Overlay)
            let own = tasks
                .Where(t =>
                    t.NodeId == node.Id
                    || (isEverywhere && nodes.TryGetValue(t.NodeId, out Node? other) && NetworkSnapshot.ShareNetworks(node, other))
                )
                .ToArray()
            where own.Length > 0
            let published = IsIngress(port) ? port.PublishedPort : FindHostPort(own[0], port)
            let address = NetworkObjects.ParseAddress(node.Status?.Addr ?? "")
            where published > 0 && address is not null
            select new PublishedPortTarget(
                node.Id,
                NameText.Of(node),
                new IPEndPoint(address!, (int)published),
                service,
                port,
                Math.Min(MaxConnections, own.Length)
            );
    }

    // If the service does not specify a port, the node picks one and reports it.
    private static uint FindHostPort(ClusterTask task, PortConfig port) =>
        port.PublishedPort > 0
            ? port.PublishedPort
            : (task.Status?.PortStatus?.Ports ?? [])
                .FirstOrDefault(p => p.TargetPort == port.TargetPort && p.Protocol == port.Protocol)
                ?.PublishedPort
                ?? 0;
}
