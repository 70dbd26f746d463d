// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Netlink;
using Swarm.Unix.Internal;

namespace Swarm.Networking.Conntrack;

/// <summary>
/// Reads and deletes tracked connections in one network namespace, like the tool <c>conntrack</c>. The client uses the network namespace of
/// the thread that creates it (see <see cref="NetworkNamespace.Run{T}"/>). Needs CAP_NET_ADMIN in this namespace. Thread-safe.
/// </summary>
public sealed class ConntrackClient : IDisposable
{
    private readonly Lock _gate = new();
    private readonly NetlinkSocket _socket = new(NetlinkProtocol.Netfilter);
    private readonly NetlinkBatch _request = new();

    /// <summary>
    /// Gets all tracked IPv4 and IPv6 connections. The list is not a snapshot, because connections can start and end while the kernel
    /// creates it.
    /// </summary>
    /// <returns>The connections in the network namespace.</returns>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    internal IReadOnlyList<TrackedConnection> GetConnections()
    {
        var list = new List<TrackedConnection>();
        ReadConnections(onlyOpen: false, list.Add);
        return list;
    }

    /// <summary>Reads the connections of <see cref="GetConnections"/> one by one, without a list.</summary>
    /// <param name="onlyOpen">Whether to skip TCP connections that have not started completely, or have ended. They need no memory.</param>
    /// <param name="onConnection">Receives each connection.</param>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    internal void ReadConnections(bool onlyOpen, Action<TrackedConnection> onConnection)
    {
        lock (_gate)
        {
            _request.Clear();
            _request.Begin(ConntrackWire.Get, NetlinkFlags.Dump).Header(ConntrackWire.HeaderFor(null)).End();
            _socket.Read(_request, "list the tracked connections", (onlyOpen, onConnection), static (in message, state) =>
            {
                if ((!state.onlyOpen || ConntrackWire.IsOpen(message)) && ConntrackWire.Read(message) is { } connection)
                {
                    state.onConnection(connection);
                }
            });
        }
    }

    /// <summary>
    /// Deletes all tracked connections to one server. The kernel then handles the next packet of such a connection like the first one: it
    /// translates and balances the packet again. Use this after you remove a UDP server. Otherwise the packets of a client that always uses
    /// the same port continue to go to the removed server. First remove the server from the rules.
    /// </summary>
    /// <param name="server">
    /// The source address of the replies before any translation: the address of the server itself, not the address that the client uses.
    /// </param>
    /// <param name="protocol">Deletes only connections with this protocol. Default: null, which means all protocols.</param>
    /// <param name="port">Deletes only connections to this port of the server. Default: 0, which means all ports.</param>
    /// <returns>The number of deleted connections. Does not include connections that ended during the call.</returns>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public int Remove(IPAddress server, ProtocolType? protocol = null, ushort port = 0)
    {
        ArgumentNullException.ThrowIfNull(server);
        return Remove(server, new ConntrackWire.ConntrackServer(server.GetAddressBytes(), (byte?)protocol, port));
    }

    /// <summary>Deletes the tracked connections to a removed server that can move to another one: UDP, and connections without a reply.</summary>
    /// <param name="server">The address of the server itself, as in <see cref="Remove(IPAddress, ProtocolType?, ushort)"/>.</param>
    internal void RemoveStale(IPAddress server) =>
        Remove(server, new ConntrackWire.ConntrackServer(server.GetAddressBytes(), null, 0, IsStale: true));

    /// <inheritdoc/>
    public void Dispose() => _socket.Dispose();

    private int Remove(IPAddress server, ConntrackWire.ConntrackServer desired)
    {
        var deletions = new NetlinkBatch();
        var failures = new List<NetlinkFailure>(0);
        lock (_gate)
        {
            _request.Clear();
            _request.Begin(ConntrackWire.Get, NetlinkFlags.Dump).Header(ConntrackWire.HeaderFor(server));
            ConntrackWire.PutFilter(_request, desired);
            _request.End();
            _socket.Read(_request, "list the tracked connections", (desired, deletions), static (in message, state) =>
            {
                if (ConntrackWire.IsToServer(message, state.desired))
                {
                    ConntrackWire.PutDeletion(state.deletions, message);
                }
            });
            _socket.Execute(deletions, failures);
        }

        return failures.FindIndex(static f => f.Errno != Linux.ENOENT) is >= 0 and int rejected
            ? throw new NetlinkException(
                failures[rejected].Errno,
                "delete the tracked connections to server",
                server.ToString(),
                failures[rejected].Detail
            )
            : deletions.Count - failures.Count;
    }
}
