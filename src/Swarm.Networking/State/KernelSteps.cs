// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking.Internal;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Links;
using Swarm.Networking.Netlink;
using Swarm.Unix.Internal;

namespace Swarm.Networking.State;

/// <summary>Applies changes of links and IPVS to the kernel. Sends many changes in one call.</summary>
internal sealed class KernelSteps(
    NamespaceKernel kernel,
    LinkClient links,
    LinkClient hostLinks,
    Func<string, NetworkNamespace> open,
    ICollection<Exception> failures
)
{
    private readonly LinkBatch _batch = new();
    private Dictionary<string, int> _linkIndexes = [];

    /// <summary>Removes entries.</summary>
    /// <param name="changes">The changes, each with the current entry.</param>
    public void Remove(IReadOnlyList<KernelChange> changes)
    {
        if (!changes.Any(static c => c.Before is LinkEntry or AddressEntry or RouteEntry or NeighbourEntry or ForwardingEntry))
        {
            return;
        }

        ReadLinkIndexes();
        foreach (KernelChange change in changes)
        {
            // Entries of a removed link need no change, because the kernel removed them together with the link.
            switch (change.Before)
            {
                case LinkEntry link when _linkIndexes.TryGetValue(link.Name, out int number):
                    _batch.RemoveLink(number);
                    break;
                case AddressEntry address when _linkIndexes.TryGetValue(address.Link, out int link):
                    _batch.RemoveAddress(new LinkAddress(link, address.Address, address.PrefixLength));
                    break;
                case RouteEntry route when _linkIndexes.TryGetValue(route.Link, out int link):
                    _batch.RemoveRoute(new Route(route.Destination, route.Gateway, link));
                    break;
                case NeighbourEntry neighbour when _linkIndexes.TryGetValue(neighbour.Link, out int link):
                    _batch.RemoveNeighbour(new Neighbour(link, neighbour.Address, neighbour.LinkAddress));
                    break;
                case ForwardingEntry forwarding when _linkIndexes.TryGetValue(forwarding.Link, out int link):
                    _batch.RemoveFdbEntry(new FdbEntry(link, forwarding.LinkAddress, forwarding.Remote));
                    break;
                default:
                    break;
            }
        }

        Apply();
    }

    /// <summary>Adds and updates entries.</summary>
    /// <returns>The second ends of link pairs that do not exist, although they should have been created with their first ends.</returns>
    public IReadOnlyList<LinkEntry> Create(IReadOnlyList<KernelChange> changes)
    {
        IReadOnlyList<LinkEntry> missing = CreateLinks([
            .. changes.Where(static c => c.After is LinkEntry).Select(static c => ((LinkEntry?)c.Before, (LinkEntry)c.After!)),
        ]);
        if (changes.Any(static c => c.After is AddressEntry or RouteEntry or NeighbourEntry or ForwardingEntry))
        {
            ReadLinkIndexes();
            foreach (KernelChange change in changes)
            {
                Put(change);
            }

            Apply();
        }

        return missing;
    }

    /// <summary>Adds, updates and removes IPVS services and destinations.</summary>
    public void ApplyIpvs(IReadOnlyList<KernelChange> changes)
    {
        KernelChange[] steps = [.. changes.Where(static c => c.Entry is ServiceEntry or DestinationEntry).OrderBy(OrderOf)];
        if (steps.Length == 0)
        {
            return;
        }

        IpvsBatch batch = kernel.Ipvs.CreateBatch();
        foreach (KernelChange change in steps)
        {
            _ = (change.Before, change.After) switch
            {
                (null, ServiceEntry service) => batch.Add(service.Service),
                (_, ServiceEntry service) => batch.Update(service.Service),
                (ServiceEntry service, null) => batch.Remove(service.Service.Key),
                (null, DestinationEntry d) => batch.Add(d.Service, d.Destination),
                (_, DestinationEntry d) => batch.Update(d.Service, d.Destination),
                (DestinationEntry d, null) => batch.Remove(d.Service, d.Destination),
                _ => batch,
            };
        }

        var rejected = new List<NetlinkFailure>();
        kernel.Ipvs.Apply(batch, rejected);
        AddFailures(rejected, batch.Describe);
    }

    /// <summary>Checks whether a change of IPVS disables or removes something.</summary>
    public static bool IsDisabling(KernelChange change) => OrderOf(change) > 1;

    // First adds the destinations that accept connections, then disables and removes others. So a connection always finds a destination,
    // even if all of them change.
    private static int OrderOf(KernelChange change) =>
        change switch
        {
            { After: ServiceEntry } => 0,
            { After: DestinationEntry { Destination.Weight: > 0 } } => 1,
            { After: not null } => 2,
            _ => 3,
        };

    private IReadOnlyList<LinkEntry> CreateLinks((LinkEntry? Before, LinkEntry After)[] steps)
    {
        if (steps.Length == 0)
        {
            return [];
        }

        // The type of a link cannot be changed. A link with another type is removed and created again.
        ReadLinkIndexes();
        for (int i = 0; i < steps.Length; i++)
        {
            if (steps[i].Before is { } before && !before.IsCompatible(steps[i].After))
            {
                _batch.RemoveLink(_linkIndexes[before.Name]);
                steps[i].Before = null;
            }
        }

        Apply();
        foreach ((LinkEntry? Before, LinkEntry After) step in steps.Where(static s => s.Before is null && s.After.Definition is not null))
        {
            Create(step.After);
        }

        ReadLinkIndexes();
        IEnumerable<(LinkEntry? Before, LinkEntry After)> enabled = steps.Where(static s => s.After.IsUp && s.Before?.IsUp != true);
        DisableDuplicateDetection([.. enabled.Select(static s => s.After.Name).Where(_linkIndexes.ContainsKey)]);
        foreach ((LinkEntry? Before, LinkEntry After) step in steps)
        {
            if (_linkIndexes.TryGetValue(step.After.Name, out int number))
            {
                _batch.SetLink(
                    number,
                    new LinkSettings
                    {
                        Group = kernel.Group,
                        Mtu = step.After.Mtu,
                        Address = step.After.Address,
                        Master = step switch
                        {
                            { After.Master.Length: > 0 } => _linkIndexes.GetValueOrDefault(step.After.Master),
                            { Before.Master.Length: > 0 } => 0,
                            _ => null,
                        },
                        IsUp = step.After.IsUp,
                    }
                );
            }
        }

        Apply();
        return [.. steps.Select(static s => s.After).Where(l => l.Definition is null && !_linkIndexes.ContainsKey(l.Name))];
    }

    // The kernel checks new IPv6 addresses for duplicates, which takes a second or more. During this time, the link cannot find neighbours.
    // The addresses of these links are unique, so the check is disabled.
    private void DisableDuplicateDetection(string[] names)
    {
        if (names.Length > 0)
        {
            kernel.Namespace.Run(() =>
            {
                foreach (string setting in names.Select(static n => $"/proc/sys/net/ipv6/conf/{n}/accept_dad").Where(File.Exists))
                {
                    File.WriteAllText(setting, "0");
                }
            });
        }
    }

    private void Create(LinkEntry link)
    {
        NetworkNamespace? other = null;
        try
        {
            LinkKind definition = link.Definition!;
            if (definition is VethLink pair)
            {
                other = open(link.PeerNamespace);
                definition = pair with { PeerNamespace = other, PeerGroup = link.HasExternalPeer ? 0 : kernel.Group };
            }

            // The UDP socket of a tunnel belongs to the namespace in which the tunnel is created. The link itself is moved to the other
            // namespace.
            if (link.IsCreatedInHost)
            {
                hostLinks.Apply(b => b.AddLink(link.Name, definition, new LinkSettings { Namespace = kernel.Namespace }));
            }
            else
            {
                links.Apply(b => b.AddLink(link.Name, definition));
            }
        }
        catch (NetlinkException e) when (e.Errno == Linux.EEXIST && other is not null)
        {
            failures.Add(
                new NetlinkException(
                    e.Errno,
                    "add the link",
                    ((VethLink)link.Definition!).PeerName,
                    $"{(link.PeerNamespace.Length > 0 ? link.PeerNamespace : "the host")} already has a link with this name, which another program created"
                )
            );
        }
        catch (IOException e)
        {
            failures.Add(e);
        }
        finally
        {
            other?.Dispose();
        }
    }

    private void Put(KernelChange change)
    {
        switch (change.After)
        {
            case AddressEntry address when _linkIndexes.TryGetValue(address.Link, out int link):
                _batch.AddAddress(new LinkAddress(link, address.Address, address.PrefixLength));
                break;
            case RouteEntry route when _linkIndexes.TryGetValue(route.Link, out int link):
                _batch.AddRoute(new Route(route.Destination, route.Gateway, link));
                break;
            case NeighbourEntry neighbour when _linkIndexes.TryGetValue(neighbour.Link, out int link):
                _batch.SetNeighbour(new Neighbour(link, neighbour.Address, neighbour.LinkAddress));
                break;
            case ForwardingEntry forwarding when _linkIndexes.TryGetValue(forwarding.Link, out int link):
                _batch.SetFdbEntry(new FdbEntry(link, forwarding.LinkAddress, forwarding.Remote));
                break;
            default:
                break;
        }
    }

    private void Apply()
    {
        var rejected = new List<NetlinkFailure>();
        if (_batch.Count > 0)
        {
            links.Apply(_batch, rejected);
            AddFailures(rejected, _batch.Describe);
            _batch.Clear();
        }
    }

    private void AddFailures(List<NetlinkFailure> rejected, Func<int, (string Operation, string Target)> describe)
    {
        foreach (NetlinkFailure failure in rejected)
        {
            failures.Add(failure.ToException(describe(failure.Index)));
        }
    }

    // The loopback link is included, because some entries are addresses of it.
    private void ReadLinkIndexes() =>
        _linkIndexes = links
            .GetLinks()
            .Where(l => l.Name == "lo" || kernel.IsOwned(l))
            .ToDictionary(static l => l.Name, static l => l.Index);
}
