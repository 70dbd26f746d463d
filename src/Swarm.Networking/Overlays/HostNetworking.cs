// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Networking.Firewall;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;
using Swarm.Networking.Netlink;
using Swarm.Networking.State;

namespace Swarm.Networking.Overlays;

/// <summary>
/// Configures a host's overlay networking: tunnels to other hosts, task interfaces, virtual IPs, published ports and DNS. It compares the
/// desired state with the kernel's and applies only the differences. This type is thread-safe.
/// </summary>
/// <remarks>
/// <para>
/// Each instance manages the kernel objects named after one <c>HostNetworks.Owner</c> and leaves all others untouched. The process can exit
/// at any time, because the next instance resumes from the current kernel state.
/// </para>
/// <para>
/// The creating thread's network namespace is treated as the host namespace. Requires root, or CAP_NET_ADMIN and CAP_SYS_ADMIN.
/// </para>
/// </remarks>
public sealed class HostNetworking : IAsyncDisposable
{
    // Reconciling can take several passes: a recreated link loses its addresses and routes, which the next pass restores.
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
    private string[]? _redirected;
    private bool _isDisposed;

    /// <summary>Creates an instance without modifying kernel state.</summary>
    /// <param name="options">The options, or null to use the defaults.</param>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    /// <exception cref="NotSupportedException">No suitable load balancer is available on this machine.</exception>
    public HostNetworking(HostNetworkingOptions? options = null)
    {
        _options = options ?? new HostNetworkingOptions();
        _started = _options.Time.GetTimestamp();
        _options.Validate();
        Capabilities = NetworkingCapabilities.Probe();
        Balancer = _options.Balancer
            ?? Capabilities.Balancer
            ?? throw new NotSupportedException(
                "No load balancer is available: install nftables or iptables (on Debian: \"apt-get install nftables iptables\")."
            );
        if (!Capabilities.Has(Balancer))
        {
            throw new NotSupportedException($"This machine does not support the {Balancer} load balancer. It supports: {Capabilities}.");
        }

        bool hasIpvs = Balancer == BalancerKind.Ipvs;
        bool ownRulesUseNftables = Capabilities.HasNftables && Balancer != BalancerKind.Iptables;
        IptablesBackend? ownRules = ownRulesUseNftables ? null : Capabilities.Iptables;

        // Prefer iptables in the host namespace, because only an iptables rule can accept packets that other software's iptables rules
        // would drop.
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

    /// <summary>Gets the networking features available on this machine.</summary>
    public NetworkingCapabilities Capabilities { get; }

    /// <summary>The balancer in use.</summary>
    public BalancerKind Balancer { get; }

    /// <summary>
    /// Gets the reason this host cannot preserve client source addresses, or an empty string if it can. The first access probes the kernel
    /// for the required firewall support.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string ClientAddressProblem => _clientAddressProblem.Value;

    /// <summary>
    /// Gets the ports that currently cannot be published on this host. The list is empty until <see cref="Apply"/> is called.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IReadOnlyList<UnpublishedPort> UnpublishedPorts => _ports.Unpublished;

    /// <summary>Gets whether tunnel encryption could not be set up, in which case encrypted networks have no tunnels.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool CannotEncrypt => _encryption.HasFailed;

    /// <summary>Gets the connection activity for services with <see cref="OverlayService.IsOnDemand"/> set.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ClientActivityTracker Clients => _onDemand.Clients;

    /// <summary>
    /// Updates the kernel to match the desired state. The first call reads the full kernel state; later calls compare against the previous
    /// desired state.
    /// </summary>
    /// <param name="desired">The desired state.</param>
    /// <returns>A report of the changes made and any failures.</returns>
    /// <exception cref="ArgumentException">The desired state is invalid. Nothing was changed.</exception>
    public NetworkingReport Apply(HostNetworks desired)
    {
        HostNetworksValidator.ThrowIfInvalid(desired);
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            ThrowIfOtherOwner(desired);
            bool isFirst = _desired is null;
            _desired = WithoutUnsupported(desired);
            return Reconcile(_desired, isFirst);
        }
    }

    /// <summary>Rereads the kernel state and reapplies the last desired state, undoing any external changes.</summary>
    /// <returns>A report of the changes made and any failures, which is empty if <see cref="Apply"/> has not been called.</returns>
    public NetworkingReport Repair()
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            return _desired is null ? new NetworkingReport([], []) : Reconcile(_desired, readKernel: true);
        }
    }

    /// <summary>Lists the changes that <see cref="Apply"/> would make, without applying them.</summary>
    /// <param name="desired">The desired state.</param>
    /// <returns>A one-line description of each change.</returns>
    /// <exception cref="ArgumentException">The desired state is invalid.</exception>
    public IReadOnlyList<string> Diff(HostNetworks desired)
    {
        HostNetworksValidator.ThrowIfInvalid(desired);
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

    /// <summary>Lists the kernel objects in an owner's overlay network namespaces.</summary>
    /// <param name="owner">The owner, as in <see cref="HostNetworks.Owner"/>.</param>
    /// <returns>A one-line description of each object, prefixed with its namespace.</returns>
    public IReadOnlyList<string> GetEntries(string owner)
    {
        ArgumentException.ThrowIfNullOrEmpty(owner);
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            var lines = new List<string>();

            // With nothing to keep, GetObsolete returns all of the owner's namespaces.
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

    /// <summary>Gets per-task connection counts as seen from this host. IPVS updates its counters every two seconds.</summary>
    /// <returns>One entry per task address in the last desired state.</returns>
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
    /// Counts the open connections that this host has routed to the given services' tasks. Reads the connection table once per relevant
    /// network, without blocking reconciliation.
    /// </summary>
    /// <param name="ids">The <see cref="OverlayService.Id"/> of each service to count.</param>
    /// <returns>The counts, keyed by service ID and backend name. Backends with no connections are omitted.</returns>
    /// <exception cref="IOException">The kernel rejected the request, or a network was removed concurrently.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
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

    /// <summary>Removes all of an owner's kernel objects.</summary>
    /// <param name="desired">The desired state. Its networks are ignored.</param>
    /// <returns>A report of the changes made and any failures.</returns>
    public NetworkingReport Clear(HostNetworks desired)
    {
        ArgumentNullException.ThrowIfNull(desired);
        return Apply(desired with { Networks = [] });
    }

    /// <summary>
    /// Periodically undoes external changes and removes drained tasks until canceled, using the desired state last passed to
    /// <see cref="Apply"/>.
    /// </summary>
    /// <param name="onReport">Called after each check that makes changes or encounters errors.</param>
    /// <param name="cancellationToken">A token that stops the loop.</param>
    /// <returns>A task that runs until canceled.</returns>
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

    /// <summary>
    /// Releases port reservations, DNS servers and handles. The kernel configuration stays in place, so existing connections keep working.
    /// </summary>
    /// <returns>A task that completes when all resources have been released.</returns>
    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            if (_isDisposed)
            {
                return;
            }

            _isDisposed = true;
            if (_options.DnsStandby?.HandOver() != true)
            {
                RestoreDnsServers();
            }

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

    // Remove our DNS redirects so that tasks with an external DNS server fall back to it until we restart.
    private void RestoreDnsServers()
    {
        foreach (string task in _dnsServers?.Shared ?? [])
        {
            _namespaces.RemoveRules(task, _desired!.Owner);
        }
    }

    // A task can outlive its DNS server, for example by leaving its last network. A leftover redirect would then break all of its lookups.
    private void UpdateDnsServers(TaskDnsServers servers, HostNetworks desired, List<Exception> failures)
    {
        // A killed process may have left a redirect in any external task.
        _redirected ??=
        [
            .. desired
                .Networks.SelectMany(static n => n.Endpoints)
                .Where(static e => e.IsExternal && e.Namespace.Length > 0)
                .Select(static e => e.Namespace),
        ];
        servers.Update(desired, _namespaces.Open, failures);
        foreach (string task in _redirected.Except(servers.Shared))
        {
            _namespaces.RemoveRules(task, desired.Owner);
        }

        _redirected = [.. servers.Shared];
    }

    private HostNetworks WithoutUnsupported(HostNetworks desired)
    {
        bool keepsAddresses = desired.Networks.Any(static n => n.ClientAddressPreservation is not null);
        if (!keepsAddresses || ClientAddressProblem.Length == 0)
        {
            return desired;
        }

        return desired with
        {
            Networks =
            [
                .. desired.Networks.Select(static n =>
                    n.ClientAddressPreservation is null ? n : n with { ClientAddressPreservation = null }
                ),
            ],
        };
    }

    // Fail closed: a task that cannot be isolated gets no link, which keeps it from starting.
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

    // Monotonic, so that wall-clock adjustments don't affect durations.
    private DateTimeOffset Now => DateTimeOffset.UnixEpoch + _options.Time.GetElapsedTime(_started);

    // Until an external task's namespace is known, its network's stands in for it.
    private static string[] GetTaskNamespaces(HostNetworks desired) =>
        [
            .. desired
                .Networks.SelectMany(n =>
                    n.Endpoints.Select(e => e.Namespace.Length > 0 ? e.Namespace : OverlayPlan.SandboxOf(desired.Owner, n))
                )
                .Distinct(StringComparer.Ordinal)
                .Select(ManagedNamespaces.PathOf),
        ];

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
        if (_dnsServers is not null)
        {
            UpdateDnsServers(_dnsServers, desired, failures);
        }

        // Order matters: remove old tunnels before disabling their encryption, and enable encryption before creating new ones.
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
            // Recheck changed namespaces in the next pass, because recreating a link drops its addresses and routes and replaces its peer.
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

            // Report only the last pass's errors, since earlier ones may have been resolved.
            bool isLastPass = pass == MaxPasses - 1 || again.Count == 0;
            if (isLastPass)
            {
                failures.AddRange(rejected);
            }

            open = again;
        }

        _onDemand.Listen(safe, failures);
        if (_dnsServers is not null && _balancerDnsServers is not null)
        {
            _balancerDnsServers.Update(desired, _namespaces.Open, failures);
            _options.DnsStandby?.Update([.. _dnsServers.Running, .. _balancerDnsServers.Running], GetTaskNamespaces(desired));
        }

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

        // Skip parts that are the same array instance as last time, so that only changed services are compared, even when there are
        // thousands.
        HashSet<KernelEntry[]> same = readKernel ? [] : [.. managed.Parts];
        same.IntersectWith(plan.Parts);
        IEnumerable<KernelEntry> desired = plan.Parts.Where(p => !same.Contains(p)).SelectMany(static p => p);
        IEnumerable<KernelEntry> present = readKernel
            ? managed.Draining.ExcludeDraining(managed.Kernel.Read([.. plan.Entries]))
            : managed.Parts.Where(p => !same.Contains(p)).SelectMany(static p => p);
        List<KernelChange> steps = managed.Draining.DelayRemovals(KernelDifference.Between(present, desired), now);
        foreach (LinkEntry missing in managed.Kernel.Apply(steps, _namespaces.Open, _namespaces.HostLinks, failures))
        {
            // The veth pair leads to the wrong namespace, such as an older one with the same name. Remove it so that the next pass
            // recreates it.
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
