// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Internal;
using Swarm.Networking.Overlays;

namespace Swarm.Agent.Networking;

/// <summary>
/// Cleans up networks left in the kernel by another node, such as one with a different state directory. <see cref="HostSupport"/> locks an
/// uplink range for one node per machine, so the lock holder may reclaim anything in that range unless its owner is still running. Not
/// thread-safe.
/// </summary>
internal sealed class OrphanedNetworks
{
    // The sockets are created up front because they stay in the network namespace they were created in.
    private (string Owner, Socket Name, HostNetworking[] Families)[] _found;

    /// <summary>Finds leftover networks in the calling thread's network namespace, without modifying them.</summary>
    /// <param name="owner">The owner name that tags this node's kernel objects.</param>
    /// <param name="uplinks">The range that this node has locked.</param>
    public OrphanedNetworks(string owner, IPNetwork uplinks)
    {
        using var links = new LinkClient();
        _found =
        [
            .. FindOwners(owner, uplinks, links.GetLinks(), links.GetAddresses())
                .Select(static o => (o, HostSupport.CreateName(), new[] { new HostNetworking(), new HostNetworking() })),
        ];
    }

    /// <summary>
    /// Finds the owners of the uplinks in an address range, based on the link name prefix. Only auto-generated owner names match, because
    /// other software also uses hyphenated names, as Docker does for bridges.
    /// </summary>
    /// <param name="owner">The owner to exclude.</param>
    /// <param name="uplinks">The uplink address range.</param>
    /// <param name="links">The host's links.</param>
    /// <param name="addresses">The host's addresses.</param>
    public static IReadOnlyList<string> FindOwners(
        string owner,
        IPNetwork uplinks,
        IReadOnlyList<Link> links,
        IReadOnlyList<LinkAddress> addresses
    ) =>
        [
            .. from address in addresses
            where uplinks.Contains(address.Address)
            join link in links on address.Link equals link.Index
            where link.Kind == "veth"
            let parts = link.Name.Split('-')
            where parts.Length == 2 && parts[0] != owner && NodeNetworksOptions.IsCreatedOwner(parts[0])
            group link by parts[0] into uplinksOfOwner
            select uplinksOfOwner.Key,
        ];

    /// <summary>
    /// Removes the networks of nodes that are no longer running. Call it before creating this node's first network to avoid address
    /// conflicts. Later calls do nothing.
    /// </summary>
    /// <returns>The owners of the removed networks.</returns>
    public IReadOnlyList<string> Clear()
    {
        List<string> removed = [];
        (string, Socket, HostNetworking[])[] found = _found;
        _found = [];
        foreach ((string owner, Socket name, HostNetworking[] families) in found)
        {
            using Socket held = name;
            if (!HostSupport.TryAcquireLock(held, owner))
            {
                continue;
            }

            // Tunnel rules depend on the host's address family, so clear both IPv4 and IPv6.
            families[0].Clear(new HostNetworks(IPAddress.Loopback, []) { Owner = owner });
            families[1].Clear(new HostNetworks(IPAddress.IPv6Loopback, []) { Owner = owner });
            var namespaces = new TaskNamespaces(owner);
            foreach (string task in namespaces.GetTasks())
            {
                namespaces.Delete(task);
            }

            removed.Add(owner);
        }

        return removed;
    }
}
