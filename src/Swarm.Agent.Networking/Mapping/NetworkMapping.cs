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
/// Computes this node's desired state for one network, omitting conflicting items so that the result is always valid. Performs no I/O.
/// Instances are single-use.
/// </summary>
/// <remarks>
/// <para>A task receives service traffic while it is READY. A draining task has weight 0, so it keeps existing connections but gets no new
/// ones.</para>
/// <para>If a service has no READY tasks, traffic falls back to its tasks on DOWN nodes, since often only the agent has stopped.</para>
/// <para>Service names (<c>web</c>, <c>tasks.web</c>) cover only tasks that receive traffic. Individual task names also resolve during
/// startup and shutdown, so that database replicas, for example, can find each other as they start.</para>
/// </remarks>
/// <param name="definition">The network as received from the managers. Populate the lists, then call <see cref="Create"/>.</param>
/// <param name="settings">The node settings.</param>
/// <param name="hosts">The addresses of the other nodes, by id.</param>
internal sealed class NetworkMapping(NodeNetwork definition, NodeSettings settings, IReadOnlyDictionary<string, IPAddress> hosts)
{
    // The encapsulation overhead: Ethernet, IPv4, UDP and VXLAN headers.
    private const int TunnelHeaders = 50;
    private const int MaxNameLength = 200;
    private const int MaxIdLength = 50;
    private const int MinMtu = 576;
    private const int MinIPv6Mtu = 1280;
    private const int MaxMtu = 65485;

    // The extra overhead of encryption and IPv6 tunnels, which must still leave IPv6 its minimum MTU of 1,280 bytes.
    private const int MaxExtraOverhead = 46;

    // Local tasks and endpoints reserve addresses under one owner, because an endpoint's ID can differ from its task's.
    private const string Local = "this node";
    private readonly HashSet<string> _readyServices = new(StringComparer.Ordinal);
    private readonly Dictionary<string, List<OverlayBackend>> _backends = new(StringComparer.Ordinal);
    private readonly List<OverlayPeer> _peers = [];

    // Map local task IDs to service IDs, and service IDs to stacks.
    private readonly Dictionary<string, string> _localTasks = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _stacks = new(StringComparer.Ordinal);
    private readonly List<(NetworkTask Task, IReadOnlyList<IPAddress> Addresses, IEnumerable<string> Aliases)> _named = [];

    public Network Network => definition.Network;

    public string Id => definition.Network.Id;

    public string Name => definition.Network.Spec?.Annotations?.Name is { Length: > 0 } name ? name : Id;

    public bool IsIngress { get; } = definition.Network.IsIngress();

    /// <summary>Whether the network has no external connectivity.</summary>
    public bool IsInternal => definition.Network.Spec is { Internal: true };

    /// <summary>The addresses of this node's load balancer.</summary>
    public IReadOnlyList<IPAddress> Balancer { get; } = Parse(definition.BalancerAddresses);

    /// <summary>The tasks on all nodes, ordered by id.</summary>
    public List<(NetworkTask Task, NetworkAddresses At)> Tasks { get; } = [];

    /// <summary>The services, ordered by id.</summary>
    public List<(NetworkService Service, NetworkAddresses At)> Services { get; } = [];

    /// <summary>The load balancers on other nodes, ordered by node ID.</summary>
    public List<(NetworkHost Host, NetworkAddresses At)> OtherBalancers { get; } = [];

    /// <summary>The tasks and containers that this node must connect.</summary>
    public List<OverlayEndpoint> Endpoints { get; } = [];

    /// <summary>The DNS servers whose queries the load balancer intercepts for some containers.</summary>
    public HashSet<IPAddress> CapturedDnsServers { get; } = [];

    /// <summary>The tasks whose host-mode ports are routed through this network.</summary>
    public List<LocalTask> TasksWithPorts { get; } = [];

    /// <summary>
    /// Whether the node currently needs this network. This avoids creating the ingress network when no ports are published.
    /// </summary>
    public bool IsNeeded => Endpoints.Count > 0 || (IsIngress && Services.Exists(static s => s.Service.Ports.Count > 0));

    /// <summary>The subnets in which this node's load balancer has an address, at most one per address family.</summary>
    public IPNetwork[] Subnets =>
        field ??= [
            .. definition.Network.GetSubnets().Where(s => Balancer.Any(s.Contains)).DistinctBy(static s => s.BaseAddress.AddressFamily),
        ];

    /// <summary>Determines whether a string is a valid DNS name for a service or task, even with the <c>tasks.</c> prefix.</summary>
    private static bool IsDnsName(string text) => text.Length is > 0 and <= MaxNameLength && text != "." && DnsQuery.IsValidName(text);

    /// <summary>Parses network attachment addresses, skipping invalid ones.</summary>
    private static IReadOnlyList<IPAddress> Parse(IEnumerable<string> addresses) =>
        [.. addresses.Select(NetworkObjects.ParseAddress).OfType<IPAddress>()];

    /// <summary>Creates the desired state.</summary>
    /// <returns>The network, without published ports.</returns>
    public OverlayNetwork Create()
    {
        // The name must also be valid as a namespace name and a DNS suffix.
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

        List<DnsTask> names = CreateNames(services, name, out bool hasSharedName);
        IReadOnlyList<OverlayEndpoint> endpoints = CreateEndpoints(reservations, hasSharedName && !IsIngress);
        return new OverlayNetwork(name, Network.GetVxlanId(), Subnets, balancer)
        {
            Mtu = GetMtu(),
            IsEncrypted = Network.GetOption(NetworkObjects.EncryptedOption) is not null,
            IsDirectReturn = Network.GetOption(NetworkObjects.DirectReturnOption) is not null,

            // Containers need an uplink to reach non-DNS ports on the intercepted servers.
            HasUplink = endpoints.Any(static e => e.IsDefaultRoute) || (CapturedDnsServers.Count > 0 && !IsInternal),
            Endpoints = endpoints,
            Peers = _peers,
            Services = services,
            Names = names,
            ClientAddressPreservation = IsIngress && !IsInternal ? CreateClientAddressPreservation(_peers.Skip(taskPeers)) : null,

            // No DNS on the ingress network. Unrelated services share it and must not discover each other through it.
            HasNames = !IsIngress,
            CapturedDnsServers = [.. CapturedDnsServers.OrderBy(static s => s.ToString(), StringComparer.Ordinal)],
        };
    }

    private void AddTasks(AddressReservations reservations)
    {
        _readyServices.UnionWith(Tasks.Where(t => IsReady(t.Task)).Select(static t => t.Task.ServiceId));

        // Process draining tasks last, because their addresses may have been reassigned.
        foreach ((NetworkTask task, NetworkAddresses at) in Tasks.OrderBy(t => IsDraining(t.Task)))
        {
            bool isLocal = task.NodeId == settings.NodeId;
            if (isLocal)
            {
                _localTasks[task.Id] = task.ServiceId;
            }
            else if (!hosts.ContainsKey(task.NodeId))
            {
                // The remote node's address hasn't arrived yet.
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
            if (task.ServiceId.Length > 0 && (ReceivesTraffic(task) || IsDraining(task)))
            {
                if (!_backends.TryGetValue(task.ServiceId, out List<OverlayBackend>? backends))
                {
                    backends = [];
                    _backends.Add(task.ServiceId, backends);
                }

                backends.Add(new OverlayBackend(NameOf(task), addresses) { Weight = ReceivesTraffic(task) ? 1 : 0 });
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

            // A removed service can briefly coexist with a new one of the same name.
            string name = IsDnsName(service.Name) && names.Add(service.Name) ? service.Name : service.Id;

            // Validate the ID, because it is embedded in firewall rules.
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

    private List<OverlayEndpoint> CreateEndpoints(AddressReservations reservations, bool hasSharedName)
    {
        var endpoints = new List<OverlayEndpoint>();
        var connected = new HashSet<IPAddress>();
        HashSet<string> internalTasks = [.. Tasks.Where(static t => t.Task.IsInternal).Select(static t => t.Task.Id)];
        foreach (OverlayEndpoint endpoint in Endpoints)
        {
            // A stopped task's link can linger after its address has been reassigned.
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

                        // The engine would answer for a shared name with only its own containers, so its DNS server must not be first.
                        HasDnsServer = endpoint.HasDnsServer || (hasSharedName && endpoint is { IsExternal: true, Namespace.Length: > 0 }),
                    }
                );
            }
        }

        return endpoints;
    }

    // A name is shared if it belongs to tasks on both this node and another one.
    private List<DnsTask> CreateNames(IReadOnlyList<OverlayService> services, string network, out bool hasSharedName)
    {
        // Workers choose their containers' names, so those must never capture a name that the managers assigned.
        var taken = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        foreach (string name in services.SelectMany(static s => s.Aliases.Prepend(s.Name)))
        {
            taken.Add(name);
            taken.Add($"tasks.{name}");
        }

        taken.UnionWith(_named.Where(static n => n.Task.ServiceId.Length > 0).Select(static n => NameOf(n.Task)));
        string suffix = $".{network}";
        bool IsFree(string name) =>
            IsDnsName(name)
            && !taken.Contains(name)
            && !(name.EndsWith(suffix, StringComparison.OrdinalIgnoreCase) && taken.Contains(name[..^suffix.Length]))
            && !name.EndsWith(".in-addr.arpa", StringComparison.OrdinalIgnoreCase)
            && !name.EndsWith(".ip6.arpa", StringComparison.OrdinalIgnoreCase);

        // A container on a DOWN node may be gone, so it keeps only the names that no replacement has taken over.
        var inUse = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        var local = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        var remote = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        var names = new List<DnsTask>();
        var lostLast = _named.OrderBy(static n => IsLost(n.Task));
        foreach ((NetworkTask task, IReadOnlyList<IPAddress> addresses, IEnumerable<string> aliases) in lostLast)
        {
            bool hasService = task.ServiceId.Length > 0;
            IEnumerable<string> requested = aliases.Prepend(task.Hostname).Prepend(hasService ? "" : NameOf(task));
            List<string> own = [.. requested.Select(static n => n.TrimEnd('.')).Where(IsFree).Distinct(StringComparer.OrdinalIgnoreCase)];
            if (IsLost(task))
            {
                own.RemoveAll(inUse.Contains);
            }
            else
            {
                inUse.UnionWith(own);
            }

            HashSet<string> side = task.NodeId == settings.NodeId ? local : remote;
            side.UnionWith(own);

            // A task that receives traffic is already registered under its backend name.
            if (hasService && !ReceivesTraffic(task))
            {
                own.Insert(0, NameOf(task));
            }

            if (own.Count > 0)
            {
                names.Add(new DnsTask(own[0], addresses) { Aliases = own[1..] });
            }
        }

        hasSharedName = local.Overlaps(remote);
        return names;
    }

    private static bool IsLost(NetworkTask task) => task.State == NetworkTaskState.Unreachable;

    // Include starting tasks so that their rules are in place before they receive traffic.
    private ClientAddressPreservation CreateClientAddressPreservation(IEnumerable<OverlayPeer> balancers)
    {
        HashSet<string> published = [.. Services.Where(static s => s.Service.Ports.Count > 0).Select(static s => s.Service.Id)];
        var tasks = _named.Where(n => published.Contains(n.Task.ServiceId)).ToList();
        IEnumerable<string> ranges = tasks.SelectMany(static t => t.Task.OtherRanges).Distinct().Order(StringComparer.Ordinal);
        return new ClientAddressPreservation([.. balancers.Select(static b => b.LinkAddress)])
        {
            ExceptTasks = [.. tasks.Where(static t => !t.Task.AcceptsClientAddresses).SelectMany(static t => t.Addresses)],
            ExceptClients = [.. ranges.Where(static r => IPNetwork.TryParse(r, out _)).Select(static r => IPNetwork.Parse(r))],
        };
    }

    private int GetMtu()
    {
        // As in Docker, the option specifies the underlay MTU.
        int link = int.TryParse(
            Network.GetOption(NetworkObjects.MtuOption),
            NumberStyles.None,
            CultureInfo.InvariantCulture,
            out int requested
        )
            ? requested
            : settings.LinkMtu;
        bool hasIPv6 = Subnets.Any(static s => s.BaseAddress.AddressFamily == AddressFamily.InterNetworkV6);
        return Math.Clamp(link - TunnelHeaders, hasIPv6 ? MinIPv6Mtu + MaxExtraOverhead : MinMtu, MaxMtu);
    }

    private IReadOnlyList<IPAddress> AddressesOf(LocalTask task) => task.Networks.First(n => n.Id == Id).Addresses;

    private bool ReceivesTraffic(NetworkTask task) =>
        IsReady(task) || (task.State == NetworkTaskState.Unreachable && !_readyServices.Contains(task.ServiceId));

    private bool IsReady(NetworkTask task) => task.State == NetworkTaskState.Ready && !settings.StoppingTasks.Contains(task.Id);

    private bool IsDraining(NetworkTask task) =>
        task.State is NetworkTaskState.Draining or NetworkTaskState.Drained || settings.StoppingTasks.Contains(task.Id);

    private static string NameOf(NetworkTask task) => IsDnsName(task.Name) ? task.Name : task.Id;
}
