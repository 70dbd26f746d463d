// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Networking.Dns;
using Swarm.Networking.Internal;
using Swarm.Networking.Overlays;
using NetworkTaskState = Swarm.Api.Ext.NetworkTask.Types.State;

namespace Swarm.Agent.Networking;

/// <summary>
/// Converts one network to the desired state of this node. The result is always valid: parts that contradict each other are omitted. Does
/// no I/O. Use each instance once.
/// </summary>
/// <remarks>
/// <para>A task gets connections of its service while it is READY. When it drains, its weight becomes 0: it gets no new connections, and open
/// connections continue.</para>
/// <para>If no task of a service is READY, its tasks on nodes that are DOWN get the connections. Often, only the agent of such a node has
/// stopped.</para>
/// <para>The names of the service (<c>web</c>, <c>tasks.web</c>) lead only to tasks that get connections. The names of the task itself also work
/// before and after. So the tasks of a database can find each other while they start.</para>
/// </remarks>
/// <param name="definition">The network, as the managers sent it. Add its items to the lists, then call <see cref="Create"/>.</param>
/// <param name="settings">The settings of the node.</param>
/// <param name="hosts">The addresses of the other nodes, by id.</param>
internal sealed class NetworkMapping(NodeNetwork definition, NodeSettings settings, IReadOnlyDictionary<string, IPAddress> hosts)
{
    // The headers of a packet in the tunnel: Ethernet, IPv4, UDP and VXLAN.
    private const int TunnelHeaders = 50;
    private const int MaxNameLength = 200;
    private const int MaxIdLength = 50;
    private const int MinMtu = 576;
    private const int MinIPv6Mtu = 1280;
    private const int MaxMtu = 65485;

    // Encryption and tunnels over IPv6 need more headers, but IPv6 packets must still have 1,280 bytes.
    private const int MaxMoreHeaders = 46;

    // Tasks of this node and their links share one owner: the id of an endpoint can differ from the id of its task.
    private const string Local = "this node";
    private readonly HashSet<string> _readyServices = new(StringComparer.Ordinal);
    private readonly Dictionary<string, List<OverlayBackend>> _backends = new(StringComparer.Ordinal);
    private readonly List<OverlayPeer> _peers = [];

    // The services of the tasks on this node, and the stacks of all services.
    private readonly Dictionary<string, string> _localTasks = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _stacks = new(StringComparer.Ordinal);
    private readonly List<(NetworkTask Task, IReadOnlyList<IPAddress> Addresses, IEnumerable<string> Aliases)> _named = [];

    public Network Network => definition.Network;

    public string Id => definition.Network.Id;

    public string Name => definition.Network.Spec?.Annotations?.Name is { Length: > 0 } name ? name : Id;

    public bool IsIngress { get; } = definition.Network.IsIngress();

    /// <summary>Whether the tasks of the network have no access to the outside.</summary>
    public bool IsInternal => definition.Network.Spec is { Internal: true };

    /// <summary>The addresses of this node's balancer.</summary>
    public IReadOnlyList<IPAddress> Balancer { get; } = Parse(definition.BalancerAddresses);

    /// <summary>The tasks on all nodes, ordered by id.</summary>
    public List<(NetworkTask Task, NetworkAddresses At)> Tasks { get; } = [];

    /// <summary>The services, ordered by id.</summary>
    public List<(NetworkService Service, NetworkAddresses At)> Services { get; } = [];

    /// <summary>The balancers of other nodes, ordered by the id of the node.</summary>
    public List<(NetworkHost Host, NetworkAddresses At)> OtherBalancers { get; } = [];

    /// <summary>The tasks and containers that this node must connect.</summary>
    public List<OverlayEndpoint> Endpoints { get; } = [];

    /// <summary>The DNS servers whose queries the balancer handles for some containers.</summary>
    public HashSet<IPAddress> CapturedDnsServers { get; } = [];

    /// <summary>The tasks with ports that only this node publishes, and that lead through this network.</summary>
    public List<LocalTask> TasksWithPorts { get; } = [];

    /// <summary>
    /// Whether the node must have the network now. Otherwise a node would have the network for published ports also while nothing is
    /// published.
    /// </summary>
    public bool IsNeeded => Endpoints.Count > 0 || (IsIngress && Services.Exists(static s => s.Service.Ports.Count > 0));

    /// <summary>The ranges in which this node's balancer has an address: at most one for IPv4 and one for IPv6.</summary>
    public IPNetwork[] Subnets =>
        field ??= [
            .. definition.Network.GetSubnets().Where(s => Balancer.Any(s.Contains)).DistinctBy(static s => s.BaseAddress.AddressFamily),
        ];

    /// <summary>Checks whether a text can be the name of a service or task, also after <c>tasks.</c>.</summary>
    private static bool IsDnsName(string text) => text.Length is > 0 and <= MaxNameLength && text != "." && DnsName.IsValid(text);

    /// <summary>Parses addresses as in network attachments. Ignores invalid texts.</summary>
    private static IReadOnlyList<IPAddress> Parse(IEnumerable<string> addresses) =>
        [.. addresses.Select(NetworkObjects.ParseAddress).OfType<IPAddress>()];

    /// <summary>Creates the desired state.</summary>
    /// <returns>The network, without published ports.</returns>
    public OverlayNetwork Create()
    {
        // The name is also the name of a namespace, and the end of DNS names.
        string name = IsDnsName(Name) && Name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '_' or '.' or '-') ? Name : Id;
        var reservations = new AddressReservations(Subnets);
        IReadOnlyList<IPAddress> balancer = reservations.Reserve("balancer", Balancer);
        AddTasks(reservations);
        IReadOnlyList<OverlayService> services = CreateServices(reservations);
        int taskPeers = _peers.Count;
        foreach ((NetworkHost host, NetworkAddresses at) in OtherBalancers)
        {
            AddPeer(host.Id, reservations.Reserve($"node {host.Id}", Parse(at.Addresses)));
        }

        IReadOnlyList<OverlayEndpoint> endpoints = CreateEndpoints(reservations);
        return new OverlayNetwork(name, Network.GetVxlanId(), Subnets, balancer)
        {
            Mtu = GetMtu(),
            IsEncrypted = Network.GetOption(NetworkObjects.EncryptedOption) is not null,
            IsDirectReturn = Network.GetOption(NetworkObjects.DirectReturnOption) is not null,

            // The containers still reach all other ports of these servers.
            HasUplink = endpoints.Any(static e => e.IsDefaultRoute) || (CapturedDnsServers.Count > 0 && !IsInternal),
            Endpoints = endpoints,
            Peers = _peers,
            Services = services,
            Names = CreateNames(services),
            KeptAddresses = IsIngress && !IsInternal ? CreateKeptAddresses(_peers.Skip(taskPeers)) : null,

            // All services with published ports share this network. But a service must find only those that join one of its own networks.
            HasNames = !IsIngress,
            CapturedDnsServers = [.. CapturedDnsServers.OrderBy(static s => s.ToString(), StringComparer.Ordinal)],
        };
    }

    private void AddTasks(AddressReservations reservations)
    {
        _readyServices.UnionWith(Tasks.Where(t => IsReady(t.Task)).Select(static t => t.Task.ServiceId));

        // An address can move from a task that stops to a new task.
        foreach ((NetworkTask task, NetworkAddresses at) in Tasks.OrderBy(t => IsDraining(t.Task)))
        {
            bool isLocal = task.NodeId == settings.NodeId;
            if (isLocal)
            {
                _localTasks[task.Id] = task.ServiceId;
            }
            else if (!hosts.ContainsKey(task.NodeId))
            {
                // The address of the other node arrives later.
                continue;
            }

            IReadOnlyList<IPAddress> addresses = reservations.Reserve(isLocal ? Local : $"task {task.Id}", Parse(at.Addresses));
            if (addresses.Count == 0)
            {
                continue;
            }

            if (!isLocal)
            {
                AddPeer(task.NodeId, addresses);
            }

            _named.Add((task, addresses, at.Aliases));
            if (task.ServiceId.Length > 0 && (GetsConnections(task) || IsDraining(task)))
            {
                if (!_backends.TryGetValue(task.ServiceId, out List<OverlayBackend>? backends))
                {
                    backends = [];
                    _backends.Add(task.ServiceId, backends);
                }

                backends.Add(new OverlayBackend(NameOf(task), addresses) { Weight = GetsConnections(task) ? 1 : 0 });
            }
        }
    }

    private void AddPeer(string nodeId, IReadOnlyList<IPAddress> addresses)
    {
        if (addresses.Count > 0 && hosts.TryGetValue(nodeId, out IPAddress? host))
        {
            _peers.Add(new OverlayPeer(addresses, host));
        }
    }

    private List<OverlayService> CreateServices(AddressReservations reservations)
    {
        var services = new List<OverlayService>();
        var names = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        foreach ((NetworkService service, NetworkAddresses at) in Services)
        {
            _stacks[service.Id] = service.Stack;

            // A service can be removed and created again with the same name. For a moment, both can exist.
            string name = IsDnsName(service.Name) && names.Add(service.Name) ? service.Name : service.Id;

            // The id becomes a part of rules.
            bool isOnDemand =
                service.ScalesToZero && service.Id.Length is > 0 and <= MaxIdLength && service.Id.All(char.IsAsciiLetterOrDigit);
            services.Add(
                new OverlayService(
                    name,
                    reservations.Reserve($"service {service.Id}", Parse(at.Addresses)),
                    _backends.GetValueOrDefault(service.Id) ?? (IReadOnlyList<OverlayBackend>)[]
                )
                {
                    Aliases = [.. at.Aliases.Where(IsDnsName).Distinct(StringComparer.OrdinalIgnoreCase)],
                    Group = service.Stack,
                    Id = service.Id,
                    IsOnDemand = isOnDemand,
                    IsClosed = isOnDemand && settings.ClosedServices.Contains(service.Id),
                }
            );
        }

        foreach (LocalTask task in TasksWithPorts)
        {
            IReadOnlyList<IPAddress> addresses = reservations.Reserve(Local, AddressesOf(task));
            services.Add(new OverlayService(task.Id, [], addresses.Count > 0 ? [new OverlayBackend(task.Id, addresses)] : []));
        }

        return services;
    }

    private List<OverlayEndpoint> CreateEndpoints(AddressReservations reservations)
    {
        var endpoints = new List<OverlayEndpoint>();
        var connected = new HashSet<IPAddress>();
        HashSet<string> internalTasks = [.. Tasks.Where(static t => t.Task.IsInternal).Select(static t => t.Task.Id)];
        foreach (OverlayEndpoint endpoint in Endpoints)
        {
            // If a task has ended but its link still exists, its address can already belong to another task.
            IPAddress[] addresses = [.. reservations.Reserve(Local, endpoint.Addresses).Where(connected.Add)];
            if (addresses.Length > 0)
            {
                string service = _localTasks.GetValueOrDefault(endpoint.Name, "");
                endpoints.Add(
                    endpoint with
                    {
                        Addresses = addresses,
                        Group = _stacks.GetValueOrDefault(service, ""),
                        IsInternal = endpoint.IsInternal || internalTasks.Contains(endpoint.Name),
                    }
                );
            }
        }

        return endpoints;
    }

    private List<DnsTask> CreateNames(IReadOnlyList<OverlayService> services)
    {
        // The name of a service must not also lead to one of its tasks.
        var taken = new HashSet<string>(services.SelectMany(static s => s.Aliases.Prepend(s.Name)), StringComparer.OrdinalIgnoreCase);
        var names = new List<DnsTask>();
        foreach ((NetworkTask task, IReadOnlyList<IPAddress> addresses, IEnumerable<string> aliases) in _named)
        {
            // The name of a task that gets connections already exists as the name of a backend.
            bool hasName = task.ServiceId.Length > 0 && GetsConnections(task);
            string[] own =
            [
                .. aliases
                    .Prepend(task.Hostname)
                    .Prepend(hasName ? "" : NameOf(task))
                    .Where(n => IsDnsName(n) && !taken.Contains(n))
                    .Distinct(StringComparer.OrdinalIgnoreCase),
            ];
            if (own.Length > 0)
            {
                names.Add(new DnsTask(own[0], addresses) { Aliases = own[1..] });
            }
        }

        return names;
    }

    // Tasks that still start are included, so that their rules exist before they get connections.
    private KeptAddresses CreateKeptAddresses(IEnumerable<OverlayPeer> balancers)
    {
        HashSet<string> published = [.. Services.Where(static s => s.Service.Ports.Count > 0).Select(static s => s.Service.Id)];
        var tasks = _named.Where(n => published.Contains(n.Task.ServiceId)).ToList();
        IEnumerable<string> ranges = tasks.SelectMany(static t => t.Task.OtherRanges).Distinct().Order(StringComparer.Ordinal);
        return new KeptAddresses([.. balancers.Select(static b => OverlayPlan.LinkAddressOf(b.Addresses))])
        {
            ExceptTasks = [.. tasks.Where(static t => !t.Task.AcceptsClientAddresses).SelectMany(static t => t.Addresses)],
            ExceptClients = [.. ranges.Where(static r => IPNetwork.TryParse(r, out _)).Select(static r => IPNetwork.Parse(r))],
        };
    }

    private int GetMtu()
    {
        // As in Docker Engines, the option contains the size of packets between the nodes.
        int link = int.TryParse(
            Network.GetOption(NetworkObjects.MtuOption),
            NumberStyles.None,
            CultureInfo.InvariantCulture,
            out int requested
        )
            ? requested
            : settings.LinkMtu;
        bool hasIPv6 = Subnets.Any(static s => s.BaseAddress.AddressFamily == AddressFamily.InterNetworkV6);
        return Math.Clamp(link - TunnelHeaders, hasIPv6 ? MinIPv6Mtu + MaxMoreHeaders : MinMtu, MaxMtu);
    }

    private IReadOnlyList<IPAddress> AddressesOf(LocalTask task) => task.Networks.First(n => n.Id == Id).Addresses;

    private bool GetsConnections(NetworkTask task) =>
        IsReady(task) || (task.State == NetworkTaskState.Unreachable && !_readyServices.Contains(task.ServiceId));

    private bool IsReady(NetworkTask task) => task.State == NetworkTaskState.Ready && !settings.StoppingTasks.Contains(task.Id);

    private bool IsDraining(NetworkTask task) =>
        task.State is NetworkTaskState.Draining or NetworkTaskState.Drained || settings.StoppingTasks.Contains(task.Id);

    private static string NameOf(NetworkTask task) => IsDnsName(task.Name) ? task.Name : task.Id;
}
