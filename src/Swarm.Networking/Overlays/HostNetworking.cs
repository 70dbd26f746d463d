// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Networking.Firewall;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;
using Swarm.Networking.Netlink;
using Swarm.Networking.State;

namespace Swarm.Networking.Overlays;

/// <summary>
/// Configures the kernel for the overlay networks of one host: tunnels to other hosts, links to tasks, virtual addresses, published ports
/// and DNS names. Compares the desired state with the kernel and changes only the differences. Thread-safe.
/// </summary>
/// <remarks>
/// <para>
/// Each instance manages the objects of one owner. All their names contain the owner. Objects of other programs do not change. The program
/// can stop at any time. The next instance continues from the current state of the kernel.
/// </para>
/// <para>
/// The host's namespace is the network namespace of the thread that creates the instance. The process needs root, or CAP_NET_ADMIN and
/// CAP_SYS_ADMIN.
/// </para>
/// </remarks>
public sealed class HostNetworking : IAsyncDisposable
{
    // If a link must be created again, its addresses and routes are lost. The next pass finds this difference and adds them.
    private const int MaxPasses = 4;
    private readonly Lock _gate = new();
    private readonly HostNetworkingOptions _options;
    private readonly long _started;
    private readonly ManagedNamespaces _namespaces;
    private readonly OverlayPlan _plan;
    private readonly PortReservations _ports;
    private readonly HostEncryption _encryption;
    private readonly IpForwardSetting _forwarding;
    private readonly OnDemandServices _onDemand;
    private readonly TaskDnsServers? _dnsServers;
    private readonly BalancerDnsServers? _balancerDnsServers;
    private readonly Lazy<string> _clientAddressProblem;
    private readonly bool _usesNftables;
    private bool _canFilterPorts;
    private HostNetworks? _desired;
    private bool _isDisposed;

    /// <summary>Creates an instance. Does not change the kernel.</summary>
    /// <param name="options">The options. Default: null, which means the default options.</param>
    /// <exception cref="ArgumentException">An option is out of its range.</exception>
    /// <exception cref="NotSupportedException">This machine has no suitable balancer. The message says what to install.</exception>
    public HostNetworking(HostNetworkingOptions? options = null)
    {
        _options = options ?? new HostNetworkingOptions();
        _started = _options.Time.GetTimestamp();
        _options.Validate();
        Capabilities = NetworkingCapabilities.Probe();
        Balancer = _options.Balancer
            ?? Capabilities.Balancer
            ?? throw new NotSupportedException(
                "No balancer is available: install nftables or iptables, on Debian with \"apt-get install nftables iptables\"."
            );
        if (!Capabilities.Has(Balancer))
        {
            throw new NotSupportedException($"This machine does not support the balancer {Balancer}. It supports: {Capabilities}.");
        }

        bool hasIpvs = Balancer == BalancerKind.Ipvs;
        bool ownRulesUseNftables = Capabilities.HasNftables && Balancer != BalancerKind.Iptables;
        IptablesBackend? ownRules = ownRulesUseNftables ? null : Capabilities.Iptables;

        // On the host, iptables is preferred. If other programs drop packets with iptables, only iptables rules can accept them.
        _namespaces = new ManagedNamespaces(hasIpvs, Capabilities.Iptables, ownRules, _options.DrainTime);
        _plan = new OverlayPlan(hasIpvs, _options.IdleTimeout);
        _clientAddressProblem = new(() =>
            ownRules is null && ClientAddressRules.AreSupported(hasIpvs) ? "" : "needs nftables and Linux 5.17 or later"
        );
        _usesNftables = ownRules is null;
        _ports = new PortReservations(_namespaces.Host);
        _forwarding = new IpForwardSetting(_namespaces);
        _onDemand = new OnDemandServices(_namespaces, ownRules);
        _encryption = new HostEncryption(_namespaces.Host, Capabilities.HasNftables, Capabilities.Iptables);
        if (_options.Dns is { } dns)
        {
            var names = new DnsNetworks();
            _dnsServers = new TaskDnsServers(dns, names);
            _balancerDnsServers = new BalancerDnsServers(dns, names);
        }
    }

    /// <summary>The networking features of this machine.</summary>
    public NetworkingCapabilities Capabilities { get; }

    /// <summary>The balancer in use.</summary>
    public BalancerKind Balancer { get; }

    /// <summary>
    /// The reason why this host cannot keep the source addresses of clients. Empty if it can. The first call tests whether the kernel
    /// accepts the necessary firewall rules.
    /// </summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string ClientAddressProblem => _clientAddressProblem.Value;

    /// <summary>The published ports that do not work on this host now. Empty before the first call of <see cref="Apply"/>.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IReadOnlyList<UnpublishedPort> UnpublishedPorts => _ports.Unpublished;

    /// <summary>Whether the kernel has rejected the encryption of the tunnels. Encrypted networks then have no tunnels.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool CannotEncrypt => _encryption.HasFailed;

    /// <summary>The clients of the services with <see cref="OverlayService.IsOnDemand"/>.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ClientNotices Clients => _onDemand.Clients;

    /// <summary>
    /// Changes the kernel to match the desired state. The first call reads the complete state of the kernel. Later calls only compare the
    /// new desired state with the previous one.
    /// </summary>
    /// <param name="desired">The desired state.</param>
    /// <returns>The applied changes and the errors.</returns>
    /// <exception cref="ArgumentException">The desired state is invalid. Nothing was changed.</exception>
    public NetworkingReport Apply(HostNetworks desired)
    {
        HostNetworksCheck.ThrowIfInvalid(desired);
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            ThrowIfOtherOwner(desired);
            bool isFirst = _desired is null;
            _desired = WithoutUnsupported(desired);
            return Reconcile(_desired, isFirst);
        }
    }

    /// <summary>Reads the kernel and applies the last desired state again. This repairs changes by other programs.</summary>
    /// <returns>The applied changes and the errors. Empty if <see cref="Apply"/> was not called yet.</returns>
    public NetworkingReport Repair()
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            return _desired is null ? new NetworkingReport([], []) : Reconcile(_desired, readKernel: true);
        }
    }

    /// <summary>Gets the changes that <see cref="Apply"/> would make. Reads the kernel, but changes nothing.</summary>
    /// <param name="desired">The desired state.</param>
    /// <returns>One line of text for each change.</returns>
    /// <exception cref="ArgumentException">The desired state is invalid.</exception>
    public IReadOnlyList<string> Diff(HostNetworks desired)
    {
        HostNetworksCheck.ThrowIfInvalid(desired);
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            ThrowIfOtherOwner(desired);
            desired = WithoutUnconfined(desired, []);
            IReadOnlyList<NamespacePlan> plans = _plan.CreatePlans(WithoutUnsupported(desired), _dnsServers, _forwarding.Check(desired));
            IEnumerable<string> leftovers = ManagedNamespaces.GetObsolete(desired.Owner, OverlayPlan.NamespacesOf(desired));
            var steps = new List<string>(leftovers.Select(static l => $"{l}: remove the namespace"));
            foreach (NamespacePlan plan in plans)
            {
                steps.AddRange(KernelDifference.Between(Read(plan, desired.Owner), plan.Entries).Select(c => Describe(plan.Namespace, c)));
            }

            return steps;
        }
    }

    /// <summary>Gets all objects of an owner in the namespaces of its networks.</summary>
    /// <param name="owner">The owner, as in <see cref="HostNetworks.Owner"/>.</param>
    /// <returns>One line of text for each object, with its namespace.</returns>
    public IReadOnlyList<string> GetEntries(string owner)
    {
        ArgumentException.ThrowIfNullOrEmpty(owner);
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            var lines = new List<string>();

            // With an empty list of desired namespaces, GetObsolete returns all namespaces of the owner.
            IEnumerable<string> namespaces = ManagedNamespaces.GetObsolete(owner, []).Where(NetworkNamespace.Exists);
            foreach (string name in namespaces.Order(StringComparer.Ordinal))
            {
                using ManagedNamespace managed = _namespaces.OpenExisting(name, owner);
                IEnumerable<KernelEntry> entries = managed.Kernel.Read([]).Where(static e => e is not RulesEntry);
                lines.AddRange(entries.OrderBy(static e => e.Order).Select(e => Describe(name, e)));
                lines.AddRange(managed.Kernel.ReadRuleText().Select(r => Describe(name, r)));
            }

            return lines;
        }
    }

    /// <summary>
    /// Gets the number of connections of all service tasks, as counted on this host. IPVS updates its counters every two seconds.
    /// </summary>
    /// <returns>One result for each address of each task in the last desired state.</returns>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public IReadOnlyList<BackendStatistics> GetStatistics()
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (_desired is null)
            {
                return [];
            }

            var statistics = new List<BackendStatistics>();
            foreach (OverlayNetwork network in _desired.Networks)
            {
                if (_namespaces.Get(OverlayPlan.SandboxOf(_desired.Owner, network)) is { } managed)
                {
                    statistics.AddRange(StatisticsReader.Read(network, managed.Kernel, Balancer == BalancerKind.Ipvs));
                }
            }

            return statistics.AsReadOnly();
        }
    }

    /// <summary>
    /// Counts the open connections that this host has sent to the tasks of services. Reads the tracked connections once for each network in
    /// which these services have tasks. Changes of the kernel do not wait for this.
    /// </summary>
    /// <param name="ids">The <see cref="OverlayService.Id"/> of the services.</param>
    /// <returns>The numbers by this id and the name of the backend. Backends without connections are missing.</returns>
    /// <exception cref="IOException">The kernel rejected the request, or a network was removed meanwhile.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Dictionary<(string Service, string Backend), long> CountConnections(IReadOnlySet<string> ids)
    {
        HostNetworks? desired;
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            desired = _desired;
        }

        var counts = new Dictionary<(string Service, string Backend), long>();
        foreach (OverlayNetwork network in desired?.Networks ?? [])
        {
            OverlayService[] services = [.. network.Services.Where(s => s.Backends.Count > 0 && ids.Contains(s.Id))];
            if (services.Length > 0)
            {
                using NetworkNamespace sandbox = NetworkNamespace.OpenNamed(OverlayPlan.SandboxOf(desired!.Owner, network));
                StatisticsReader.CountOpen(sandbox, services, Balancer == BalancerKind.Ipvs && network.IsDirectReturn, counts);
            }
        }

        return counts;
    }

    /// <summary>Removes all objects of an owner from the kernel.</summary>
    /// <param name="desired">The desired state. Its networks are ignored.</param>
    /// <returns>The applied changes and the errors.</returns>
    public NetworkingReport Clear(HostNetworks desired)
    {
        ArgumentNullException.ThrowIfNull(desired);
        return Apply(desired with { Networks = [] });
    }

    /// <summary>
    /// Repairs changes by other programs and removes drained tasks, until it is cancelled. Uses the desired state of the last call of
    /// <see cref="Apply"/>.
    /// </summary>
    /// <param name="onReport">Is called after each check that made changes or had errors.</param>
    /// <param name="cancellationToken">Stops the operation.</param>
    /// <returns>A task that ends as cancelled.</returns>
    public async Task RunAsync(Action<NetworkingReport> onReport, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(onReport);
        while (true)
        {
            await Task.Delay(GetDelay(), _options.Time, cancellationToken);
            NetworkingReport report = Repair();
            if (report.Changes.Count > 0 || !report.IsComplete)
            {
                onReport(report);
            }
        }
    }

    /// <summary>Releases published ports, DNS servers and handles. The kernel keeps its configuration, so connections continue.</summary>
    /// <returns>A task that completes when everything was released.</returns>
    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            if (_isDisposed)
            {
                return;
            }

            _isDisposed = true;
            RestoreDnsServers();
            _ports.Dispose();
            _onDemand.Dispose();
            _namespaces.Dispose();
        }

        if (_dnsServers is not null && _balancerDnsServers is not null)
        {
            await _dnsServers.DisposeAsync();
            await _balancerDnsServers.DisposeAsync();
        }
    }

    // Until the next start, tasks with a DNS server of another program use that server.
    private void RestoreDnsServers()
    {
        foreach (string task in _dnsServers?.Shared ?? [])
        {
            try
            {
                _namespaces.Get(task)?.Kernel.Rules.Remove(isIPv6: false);
            }
            catch (IOException)
            {
                // The task has ended.
            }
        }
    }

    private HostNetworks WithoutUnsupported(HostNetworks desired)
    {
        bool keepsAddresses = desired.Networks.Any(static n => n.KeptAddresses is not null);
        if (!keepsAddresses || ClientAddressProblem.Length == 0)
        {
            return desired;
        }

        return desired with
        {
            Networks = [.. desired.Networks.Select(static n => n.KeptAddresses is null ? n : n with { KeptAddresses = null })],
        };
    }

    // A task that cannot be confined gets no link, so it does not start.
    private HostNetworks WithoutUnconfined(HostNetworks desired, List<Exception> failures)
    {
        if (!desired.Networks.Any(static n => n.Endpoints.Any(SpoofingRules.AppliesTo)))
        {
            return desired;
        }

        _canFilterPorts = _canFilterPorts || (_usesNftables && SpoofingRules.AreSupported());
        if (_canFilterPorts)
        {
            return desired;
        }

        failures.Add(new IOException("cannot isolate an internal task that publishes a port: install nftables and restart the node"));
        return desired with { Networks = [.. desired.Networks.Select(Disconnect)] };

        static OverlayNetwork Disconnect(OverlayNetwork network) =>
            network with
            {
                Endpoints = [.. network.Endpoints.Where(static e => !SpoofingRules.AppliesTo(e))],
            };
    }

    private void ThrowIfOtherOwner(HostNetworks desired)
    {
        if (_desired is not null && _desired.Owner != desired.Owner)
        {
            throw new ArgumentException(
                $"This instance manages the owner '{_desired.Owner}'. Create another instance for the owner '{desired.Owner}'.",
                nameof(desired)
            );
        }
    }

    // Only durations matter here, so the system time must have no effect.
    private DateTimeOffset Now => DateTimeOffset.UnixEpoch + _options.Time.GetElapsedTime(_started);

    private static string Describe(string name, object what) => $"{(name.Length > 0 ? name : "host")}: {what}";

    private TimeSpan GetDelay()
    {
        lock (_gate)
        {
            TimeSpan wait = _namespaces.NextRemoval is { } due ? due - Now : _options.RepairInterval;
            if (wait < TimeSpan.Zero)
            {
                return TimeSpan.Zero;
            }

            return wait < _options.RepairInterval ? wait : _options.RepairInterval;
        }
    }

    private List<KernelEntry> Read(NamespacePlan plan, string owner)
    {
        ManagedNamespace? known = _namespaces.Get(plan.Namespace);
        if (known is null && plan.IsOwn && !NetworkNamespace.Exists(plan.Namespace))
        {
            return [];
        }

        ManagedNamespace managed = known ?? _namespaces.OpenExisting(plan.Namespace, owner);
        try
        {
            return managed.Draining.ExcludeDraining(managed.Kernel.Read([.. plan.Entries]));
        }
        finally
        {
            if (known is null)
            {
                managed.Dispose();
            }
        }
    }

    private NetworkingReport Reconcile(HostNetworks desired, bool readKernel)
    {
        long started = _options.Time.GetTimestamp();
        var changes = new List<string>();
        var removedDestinations = new List<string>();
        var failures = new List<Exception>();
        desired = WithoutUnconfined(desired, failures);
        _dnsServers?.Update(desired, _namespaces.Open, failures);

        // Removes old tunnels before their encryption ends, and enables encryption before new tunnels are created.
        IEnumerable<string> removed = _namespaces.Remove(desired.Owner, OverlayPlan.NamespacesOf(desired), failures);
        changes.AddRange(removed.Select(static r => $"{r}: remove the namespace"));
        HostNetworks safe = _encryption.Apply(desired, readKernel, changes, failures);
        safe = _onDemand.Check(safe, readKernel, failures);
        HostNetworks withReservedPorts = _ports.Reserve(safe, failures);
        IReadOnlyList<NamespacePlan> plans = _plan.CreatePlans(withReservedPorts, _dnsServers, _forwarding.Check(desired));
        DateTimeOffset now = Now;
        HashSet<string> open = [.. plans.Select(static p => p.Namespace)];
        for (int pass = 0; pass < MaxPasses && open.Count > 0; pass++)
        {
            // Namespaces with changes are checked again in the next pass. A link that was created again has no addresses and routes, and
            // its other end is also new.
            var again = new HashSet<string>(StringComparer.Ordinal);
            var rejected = new List<Exception>();
            foreach (NamespacePlan plan in plans.Where(p => open.Contains(p.Namespace)))
            {
                try
                {
                    List<KernelChange> steps = Reconcile(plan, readKernel || pass > 0, now, rejected, again);
                    changes.AddRange(steps.Select(s => Describe(plan.Namespace, s)));
                    removedDestinations.AddRange(
                        steps.Where(static s => s is { Entry: DestinationEntry, After: null }).Select(s => Describe(plan.Namespace, s))
                    );
                }
                catch (IOException e)
                {
                    rejected.Add(e);
                    again.Add(plan.Namespace);
                }
            }

            // A later pass can correct an error, so only the errors of the last pass are reported.
            bool isLastPass = pass == MaxPasses - 1 || again.Count == 0;
            if (isLastPass)
            {
                failures.AddRange(rejected);
            }

            open = again;
        }

        _onDemand.Listen(safe, failures);
        _balancerDnsServers?.Update(desired, _namespaces.Open, failures);
        changes.AddRange(_forwarding.Release(desired, failures).Select(static s => Describe("", s)));
        var report = new NetworkingReport(changes, failures) { RemovedDestinations = removedDestinations };
        NetworkingMeter.RecordReconcile(_options.Time.GetElapsedTime(started), report);
        return report;
    }

    private List<KernelChange> Reconcile(
        NamespacePlan plan,
        bool readKernel,
        DateTimeOffset now,
        List<Exception> failures,
        HashSet<string> again
    )
    {
        ManagedNamespace managed = _namespaces.GetOrCreate(plan, _desired!.Owner, ref readKernel);

        // If a part is the same array as before, it is not compared. So with thousands of services, only the changed ones are compared.
        HashSet<KernelEntry[]> same = readKernel ? [] : [.. managed.Parts];
        same.IntersectWith(plan.Parts);
        IEnumerable<KernelEntry> desired = plan.Parts.Where(p => !same.Contains(p)).SelectMany(static p => p);
        IEnumerable<KernelEntry> present = readKernel
            ? managed.Draining.ExcludeDraining(managed.Kernel.Read([.. plan.Entries]))
            : managed.Parts.Where(p => !same.Contains(p)).SelectMany(static p => p);
        List<KernelChange> steps = managed.Draining.DelayRemovals(KernelDifference.Between(present, desired), now);
        foreach (LinkEntry missing in managed.Kernel.Apply(steps, _namespaces.Open, _namespaces.HostLinks, failures))
        {
            // The first end of this pair is connected to another namespace, for example to an older one with the same name. It is removed,
            // so that the next pass creates the pair again.
            _namespaces.Get(missing.FirstEnd.Namespace)?.Kernel.RemoveLink(missing.FirstEnd.Name);
            again.Add(missing.FirstEnd.Namespace);
            failures.Add(
                new IOException($"{(plan.Namespace.Length > 0 ? plan.Namespace : "The host")} does not have the link {missing.Name}.")
            );
        }

        managed.Parts = plan.Parts;
        bool needsAnotherPass = readKernel ? steps.Count > 0 : steps.Exists(static s => s.Entry is LinkEntry);
        if (needsAnotherPass)
        {
            again.Add(plan.Namespace);
        }

        again.UnionWith(
            steps
                .Select(static s => s.After)
                .OfType<LinkEntry>()
                .Where(static l => l.Definition is VethLink && !l.HasExternalPeer)
                .Select(static l => l.PeerNamespace)
        );
        return steps;
    }
}
