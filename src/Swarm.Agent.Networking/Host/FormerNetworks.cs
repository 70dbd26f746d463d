// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Internal;
using Swarm.Networking.Overlays;

namespace Swarm.Agent.Networking;

/// <summary>
/// The networks that another node left in the kernel, for example a node with another state directory. On a machine, only one node at a time
/// can use a range of uplinks, and <see cref="HostSupport"/> locks it. So everything with an address of the range belongs to the node that
/// has the lock, except the networks of nodes that still run. Not thread-safe.
/// </summary>
internal sealed class FormerNetworks
{
    // A socket belongs to the network namespace in which it was created.
    private (string Owner, Socket Name, HostNetworking[] Families)[] _found;

    /// <summary>Finds the networks, in the network namespace of this thread. Does not change them.</summary>
    /// <param name="owner">The owner of the objects of this node.</param>
    /// <param name="uplinks">The range that this node has locked.</param>
    public FormerNetworks(string owner, IPNetwork uplinks)
    {
        using var links = new LinkClient();
        _found =
        [
            .. FindOwners(owner, uplinks, links.GetLinks(), links.GetAddresses())
                .Select(static o => (o, HostSupport.CreateName(), new[] { new HostNetworking(), new HostNetworking() })),
        ];
    }

    /// <summary>
    /// Finds the owners of the uplinks with addresses of a range. The name of an uplink starts with its owner. Only the names count that nodes
    /// select themselves, because other programs also use names with a hyphen, such as Docker for its bridges.
    /// </summary>
    /// <param name="owner">The owner to leave out.</param>
    /// <param name="uplinks">The range.</param>
    /// <param name="links">The links of the machine.</param>
    /// <param name="addresses">The addresses of the machine.</param>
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
    /// Removes the networks of nodes that do not run. Call it before the first network of this node is created, because both have the same
    /// addresses. Later calls do nothing.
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
            if (!HostSupport.TryHold(held, owner))
            {
                continue;
            }

            // The rules for the tunnels have the address family of the hosts.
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
