// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking.Internal;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Links;
using Swarm.Networking.Netlink;
using Swarm.Unix.Internal;

namespace Swarm.Networking.State;

/// <summary>Applies link and IPVS changes to the kernel in batches.</summary>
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
    /// <param name="changes">The removals to apply.</param>
    public void Remove(IReadOnlyList<KernelChange> changes)
    {
        if (!changes.Any(static c => c.Before is LinkEntry or AddressEntry or RouteEntry or NeighborEntry or ForwardingEntry))
        {
            return;
        }

        ReadLinkIndexes();
        foreach (KernelChange change in changes)
        {
            // Skip entries whose link is gone, since the kernel has already removed them.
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
                case NeighborEntry neighbor when _linkIndexes.TryGetValue(neighbor.Link, out int link):
                    _batch.RemoveNeighbor(new Neighbor(link, neighbor.Address, neighbor.LinkAddress));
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
    /// <returns>The veth peers that should have been created with their first ends but are missing.</returns>
    public IReadOnlyList<LinkEntry> Create(IReadOnlyList<KernelChange> changes)
    {
        IReadOnlyList<LinkEntry> missing = CreateLinks([
            .. changes.Where(static c => c.After is LinkEntry).Select(static c => ((LinkEntry?)c.Before, (LinkEntry)c.After!)),
        ]);
        if (changes.Any(static c => c.After is AddressEntry or RouteEntry or NeighborEntry or ForwardingEntry))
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

    /// <summary>Checks whether an IPVS change disables or removes its target.</summary>
    public static bool IsDisabling(KernelChange change) => OrderOf(change) > 1;

    // Add active destinations before disabling or removing others, so that one is always available even when all of them are being
    // replaced.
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

        // A link's type and tunnel settings cannot be updated in place, so recreate it if they differ.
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

    // IPv6 duplicate address detection blocks neighbor discovery for a second or more. Skip it, since these addresses are known to be
    // unique.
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

            // Create tunnels from the host namespace, so that the UDP socket stays there while the link moves to the sandbox.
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
                    $"{(link.PeerNamespace.Length > 0 ? link.PeerNamespace : "the host")} already has a link with this name, created by "
                        + "another program"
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
            case NeighborEntry neighbor when _linkIndexes.TryGetValue(neighbor.Link, out int link):
                _batch.SetNeighbor(new Neighbor(link, neighbor.Address, neighbor.LinkAddress));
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

    // Includes loopback, because some entries assign addresses to it.
    private void ReadLinkIndexes() =>
        _linkIndexes = links
            .GetLinks()
            .Where(l => l.Name == "lo" || kernel.IsOwned(l))
            .ToDictionary(static l => l.Name, static l => l.Index);
}
