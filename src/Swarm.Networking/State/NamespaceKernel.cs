// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Security.Cryptography;
using System.Text;
using Swarm.Networking.Firewall;
using Swarm.Networking.Internal;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Links;
using Swarm.Networking.Netlink;

namespace Swarm.Networking.State;

/// <summary>
/// Reads and updates a network namespace as a list of entries. A rejected change doesn't block the others; it is reported and shows up as a
/// difference on the next read. Not thread-safe.
/// </summary>
internal sealed class NamespaceKernel : IDisposable
{
    private readonly NetworkNamespace _namespace;
    private readonly LinkClient _links;
    private readonly NamespaceRules _rules;
    private readonly FrameRules _frames;
    private readonly bool _hasIpvs;
    private readonly bool _isHost;
    private IpvsClient? _ipvs;

    /// <summary>Opens a namespace.</summary>
    /// <param name="ns">The namespace, which this object takes ownership of.</param>
    /// <param name="owner">The owner name, which is embedded in object names in shared namespaces.</param>
    /// <param name="isOwn">Whether everything in the namespace belongs to the owner.</param>
    /// <param name="isHost">Whether this is the host's namespace.</param>
    /// <param name="hasIpvs">Whether IPVS is used in this namespace.</param>
    /// <param name="backend">The iptables backend, or null to use nftables.</param>
    public NamespaceKernel(NetworkNamespace ns, string owner, bool isOwn, bool isHost, bool hasIpvs, IptablesBackend? backend)
    {
        _namespace = ns;
        IsOwn = isOwn;
        _isHost = isHost;
        _hasIpvs = hasIpvs;
        Group = BitConverter.ToInt32(SHA256.HashData(Encoding.UTF8.GetBytes(owner))) & int.MaxValue;
        _links = ns.Run(static () => new LinkClient());
        _rules = new NamespaceRules(ns, owner, backend);
        _frames = new FrameRules(ns, owner);
    }

    public NetworkNamespace Namespace => _namespace;

    /// <summary>Whether everything in the namespace belongs to the owner.</summary>
    public bool IsOwn { get; }

    /// <summary>The link group that identifies the owner's links in shared namespaces, where names alone are ambiguous.</summary>
    public int Group { get; }

    public IpvsClient Ipvs => _ipvs ??= _namespace.Run(static () => new IpvsClient());

    /// <summary>Reads the current entries.</summary>
    /// <param name="desired">
    /// The desired entries. Sysctls, loopback addresses and rules in task namespaces are read only if listed here.
    /// </param>
    /// <returns>The current entries.</returns>
    public List<KernelEntry> Read(IReadOnlyCollection<KernelEntry> desired) => _namespace.Run(() => ReadInNamespace(desired));

    /// <summary>Gets the owner's rules as printed by the firewall tool.</summary>
    public IEnumerable<string> ReadRuleText() =>
        ((bool[])[false, true])
            .Select(_rules.ReadText)
            .OfType<string>()
            .SelectMany(static t => t.Split('\n', StringSplitOptions.RemoveEmptyEntries));

    /// <summary>Provides access to the namespace's firewall rules.</summary>
    public NamespaceRules Rules => _rules;

    /// <summary>Applies changes in order.</summary>
    /// <param name="changes">The changes, as ordered by <see cref="KernelDifference"/>.</param>
    /// <param name="open">Opens a veth peer's namespace. An empty string means the host namespace.</param>
    /// <param name="hostLinks">The link client for the host namespace, where tunnel sockets live.</param>
    /// <param name="failures">Receives an exception for each rejected change.</param>
    /// <returns>The veth peers that are missing even though their first ends exist.</returns>
    public IReadOnlyList<LinkEntry> Apply(
        IReadOnlyList<KernelChange> changes,
        Func<string, NetworkNamespace> open,
        LinkClient hostLinks,
        ICollection<Exception> failures
    )
    {
        if (changes.Count == 0)
        {
            return [];
        }

        var steps = new KernelSteps(this, _links, hostLinks, open, failures);
        steps.Remove([.. changes.Where(static c => c.After is null)]);
        IReadOnlyList<LinkEntry> missing = steps.Create([.. changes.Where(static c => c.After is not null)]);

        // IPVS refuses connections once a service's last destination is disabled, so any rules that make clients wait must be installed
        // first.
        bool beginsToWait = changes.Any(static c =>
            c.After is RulesEntry after && after.Rules.Where(static r => r.IsForWaiting).Except((c.Before as RulesEntry)?.Rules ?? []).Any()
        );
        bool IsLate(KernelChange change) => beginsToWait && change.Before is not null && KernelSteps.IsDisabling(change);
        steps.ApplyIpvs([.. changes.Where(c => !IsLate(c))]);
        IEnumerable<KernelChange> rulesAndSettings = changes.Where(static c =>
            c.Entry is RulesEntry or FrameRulesEntry or SettingEntry or IpvsTimeoutEntry
        );
        foreach (KernelChange change in rulesAndSettings)
        {
            Try(failures, () => Set(change));
        }

        steps.ApplyIpvs([.. changes.Where(IsLate)]);
        BackendEntry[] gone = [.. changes.Where(static c => c.After is null).Select(static c => c.Before).OfType<BackendEntry>()];
        if (gone.Length > 0)
        {
            Try(failures, () => StaleConnections.Delete(_namespace, gone));
        }

        return missing;
    }

    /// <summary>Whether a link belongs to the owner.</summary>
    public bool IsOwned(Link link) => link.Name != "lo" && (IsOwn || link.Group == Group);

    public bool HasLink(string name) => _links.FindLink(name) is not null;

    /// <summary>Removes a link along with its veth peer.</summary>
    public void RemoveLink(string name)
    {
        if (_links.FindLink(name) is { } link && IsOwned(link))
        {
            _links.Apply(b => b.RemoveLink(link.Index));
        }
    }

    /// <summary>
    /// Removes all of the owner's virtual links. The kernel destroys unused namespaces asynchronously, and until then their tunnels would
    /// block new ones with the same VNI.
    /// </summary>
    public void RemoveLinks()
    {
        var batch = new LinkBatch();
        foreach (Link link in _links.GetLinks().Where(l => l.Kind.Length > 0 && IsOwned(l)))
        {
            batch.RemoveLink(link.Index);
        }

        // Ignore errors, since removing one end of a veth pair also removes the other.
        _links.Apply(batch, new List<NetlinkFailure>());
    }

    public void Dispose()
    {
        _ipvs?.Dispose();
        _rules.Dispose();
        _links.Dispose();
        _namespace.Dispose();
    }

    private static void Try(ICollection<Exception> failures, Action work)
    {
        try
        {
            work();
        }
        catch (IOException e)
        {
            failures.Add(e);
        }
    }

    private void Set(KernelChange change)
    {
        if (change.After is RulesEntry { Rules.Count: > 0 } rules)
        {
            _rules.Apply(rules);
            StaleConnections.Delete(_namespace, change.Before as RulesEntry, rules);
        }
        else if (change.Entry is RulesEntry gone)
        {
            _rules.Remove(gone.IsIPv6);
        }
        else if (change.Entry is FrameRulesEntry)
        {
            _frames.Apply(change.After as FrameRulesEntry);
        }
        else if (change.After is SettingEntry setting)
        {
            _namespace.Run(() => NamespaceSettings.Write(setting, _isHost));
        }
        else if (change.After is IpvsTimeoutEntry timeout)
        {
            Ipvs.SetTimeouts(new IpvsTimeouts(timeout.Tcp, TimeSpan.Zero, TimeSpan.Zero));
        }
    }

    // Runs inside the namespace so that it is entered only once, which takes longer than most requests do.
    private List<KernelEntry> ReadInNamespace(IReadOnlyCollection<KernelEntry> desired)
    {
        var entries = new List<KernelEntry>();
        IReadOnlyList<Link> all = _links.GetLinks();
        var names = all.ToDictionary(static l => l.Index, static l => l.Name);
        Dictionary<int, Link> links = all.Where(IsOwned).ToDictionary(static l => l.Index);
        entries.AddRange(
            links.Values.Select(l => new LinkEntry(
                l.Name,
                l.Kind,
                l.Mtu,
                l.Address,
                l.Master == 0 ? "" : names.GetValueOrDefault(l.Master, "?")
            )
            {
                IsUp = l.IsUp,
                Tunnel = l.Tunnel,
            })
        );
        HashSet<IPAddress> onLoopback = [.. desired.OfType<AddressEntry>().Where(static a => a.Link == "lo").Select(static a => a.Address)];
        foreach (LinkAddress a in _links.GetAddresses())
        {
            // Another process may have created a link between the two requests.
            string link = names.GetValueOrDefault(a.Link, "");
            if ((links.ContainsKey(a.Link) || (link == "lo" && onLoopback.Contains(a.Address))) && !a.Address.IsIPv6LinkLocal)
            {
                entries.Add(new AddressEntry(link, a.Address, a.PrefixLength));
            }
        }

        entries.AddRange(
            _links
                .GetRoutes()
                .Where(r => r.Gateway is not null && links.ContainsKey(r.Link))
                .Select(r => new RouteEntry(r.Destination, r.Gateway!, names[r.Link]))
        );
        entries.AddRange(
            _links
                .GetNeighbors()
                .Where(n => links.ContainsKey(n.Link))
                .Select(n => new NeighborEntry(names[n.Link], n.Address, n.LinkAddress))
        );
        entries.AddRange(
            _links
                .GetFdbEntries()
                .Where(f => links.ContainsKey(f.Link))
                .Select(f => new ForwardingEntry(names[f.Link], f.LinkAddress, f.Remote))
        );

        // These entries have no kernel counterpart to read, so treat them as present.
        entries.AddRange(desired.OfType<BackendEntry>());
        ReadSettings([.. desired.OfType<SettingEntry>()], entries);
        if (desired.OfType<IpvsTimeoutEntry>().Any())
        {
            entries.Add(new IpvsTimeoutEntry(Ipvs.GetTimeouts().Tcp));
        }

        ReadIpvs(entries);
        if (_frames.Read(desired.OfType<FrameRulesEntry>().FirstOrDefault(), all) is { } frames)
        {
            entries.Add(frames);
        }

        foreach (bool isIPv6 in (ReadOnlySpan<bool>)[false, true])
        {
            // Reading rules spawns a process, which is the slowest step here. Skip it for task namespaces with no desired rules, where any
            // leftovers disappear with the task.
            RulesEntry? desiredRules = desired.OfType<RulesEntry>().FirstOrDefault(r => r.IsIPv6 == isIPv6);
            if ((IsOwn || _isHost || desiredRules is not null) && _rules.Read(isIPv6, desiredRules) is { } rules)
            {
                entries.Add(rules);
            }
        }

        return entries;
    }

    private void ReadSettings(SettingEntry[] desired, List<KernelEntry> entries)
    {
        if (desired.Length > 0)
        {
            entries.AddRange(_namespace.Run(() => desired.Select(NamespaceSettings.Read).OfType<KernelEntry>().ToList()));
        }
    }

    private void ReadIpvs(List<KernelEntry> entries)
    {
        if (!_hasIpvs || !IsOwn)
        {
            return;
        }

        IReadOnlyList<IpvsServiceStatus> services = Ipvs.GetServices();
        entries.AddRange(services.Select(static s => new ServiceEntry(s.Service)));
        entries.AddRange(
            Ipvs.GetDestinations(services.Select(static s => s.Service.Key))
                .Select(static d => new DestinationEntry(d.Service, d.Destination))
        );
    }
}
