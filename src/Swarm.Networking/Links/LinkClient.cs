// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Networking.Links;
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Internal;

/// <summary>
/// Manages links, addresses, routes and neighbors, like <c>ip</c> and <c>bridge</c> but without spawning a process per change. The client
/// is bound to the creating thread's network namespace (see <see cref="NetworkNamespace.Run{T}"/>) and requires CAP_NET_ADMIN there to make
/// changes. This type is thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LinkClient : IDisposable
{
    private readonly Lock _gate = new();
    private readonly NetlinkSocket _socket = new(NetlinkProtocol.Route);
    private readonly NetlinkBatch _request = new();
    private readonly LinkBatch _single = new();

    /// <summary>Applies a batch, continuing past any changes that the kernel rejects.</summary>
    /// <param name="batch">The batch to apply, which can be reused afterward.</param>
    /// <param name="failures">Receives the rejected changes, in order. Use <see cref="LinkBatch.Describe"/> to format them.</param>
    /// <exception cref="NetlinkException">Communication with the kernel failed. The batch may have been partially applied.</exception>
    internal void Apply(LinkBatch batch, ICollection<NetlinkFailure> failures)
    {
        lock (_gate)
        {
            _socket.Execute(batch.Messages, failures);
        }
    }

    /// <summary>Applies a batch, continuing past any changes that the kernel rejects.</summary>
    /// <param name="batch">The batch to apply, which can be reused afterward.</param>
    /// <exception cref="NetlinkException">The kernel rejected one or more changes. Only the first failure is reported.</exception>
    internal void Apply(LinkBatch batch)
    {
        var failures = new List<NetlinkFailure>(0);
        Apply(batch, failures);
        if (failures.Count > 0)
        {
            throw failures[0].ToException(batch.Describe(failures[0].Index));
        }
    }

    /// <summary>Applies a few changes, for example <c>client.Apply(b => b.AddAddress(a).AddRoute(r))</c>.</summary>
    /// <param name="fill">A callback that adds changes to a batch. It must not retain the batch.</param>
    /// <exception cref="NetlinkException">The kernel rejected one or more changes. Only the first failure is reported.</exception>
    internal void Apply(Func<LinkBatch, LinkBatch> fill)
    {
        lock (_gate)
        {
            _single.Clear();
            Apply(fill(_single));
        }
    }

    /// <summary>Gets all links.</summary>
    /// <returns>The links in the network namespace.</returns>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public IReadOnlyList<Link> GetLinks() =>
        List<Link, LinkWire.LinkHeader>("list the links", LinkWire.Message.GetLink, default, static (in message, list) =>
            Add(list, LinkWire.ReadLink(message))
        );

    /// <summary>Finds a link by name.</summary>
    /// <returns>The link, or null if it does not exist.</returns>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    internal Link? FindLink(string name) => GetLinks().FirstOrDefault(link => link.Name == name);

    /// <summary>Gets the IP addresses of all links.</summary>
    /// <returns>The IPv4 and IPv6 addresses.</returns>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public IReadOnlyList<LinkAddress> GetAddresses() =>
        List<LinkAddress, LinkWire.AddressHeader>("list the addresses", LinkWire.Message.GetAddress, default, static (in message, list) =>
            Add(list, LinkWire.ReadAddress(message))
        );

    /// <summary>Gets the unicast routes in the main table.</summary>
    /// <returns>The IPv4 and IPv6 routes.</returns>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public IReadOnlyList<Route> GetRoutes() =>
        List<Route, LinkWire.RouteHeader>("list the routes", LinkWire.Message.GetRoute, default, static (in message, list) =>
            Add(list, LinkWire.ReadRoute(message))
        );

    /// <summary>Gets the permanent neighbor entries, which map IP addresses to MAC addresses.</summary>
    /// <returns>The entries for all links.</returns>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    internal IReadOnlyList<Neighbor> GetNeighbors() =>
        List<Neighbor, LinkWire.NeighborHeader>("list the neighbors", LinkWire.Message.GetNeighbor, default, static (in message, list) =>
            Add(list, LinkWire.ReadNeighbor(message))
        );

    /// <summary>Gets the permanent VXLAN forwarding entries.</summary>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    internal IReadOnlyList<FdbEntry> GetFdbEntries() =>
        List<FdbEntry, LinkWire.NeighborHeader>(
            "list the forwarding entries",
            LinkWire.Message.GetNeighbor,
            new LinkWire.NeighborHeader { Family = LinkWire.Bridge },
            static (in message, list) => Add(list, LinkWire.ReadFdbEntry(message))
        );

    /// <inheritdoc/>
    public void Dispose() => _socket.Dispose();

    private static void Add<T>(List<T> list, T? found)
        where T : class
    {
        if (found is not null)
        {
            list.Add(found);
        }
    }

    private static void Add<T>(List<T> list, T? found)
        where T : struct
    {
        if (found is { } value)
        {
            list.Add(value);
        }
    }

    private List<T> List<T, THeader>(string operation, LinkWire.Message type, THeader header, NetlinkHandler<List<T>> handler)
        where THeader : unmanaged
    {
        lock (_gate)
        {
            _request.Clear();
            _request.Begin((ushort)type, NetlinkFlags.Dump).Header(header).End();
            return _socket.ReadList(_request, operation, handler);
        }
    }
}
