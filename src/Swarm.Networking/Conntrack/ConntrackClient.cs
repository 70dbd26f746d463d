// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Netlink;
using Swarm.Unix.Internal;

namespace Swarm.Networking.Conntrack;

/// <summary>
/// Lists and deletes tracked connections, like the <c>conntrack</c> tool. Operates on the creating thread's network namespace (see
/// <see cref="NetworkNamespace.Run{T}"/>), where it requires CAP_NET_ADMIN. Thread-safe.
/// </summary>
public sealed class ConntrackClient : IDisposable
{
    private readonly Lock _gate = new();
    private readonly NetlinkSocket _socket = new(NetlinkProtocol.Netfilter);
    private readonly NetlinkBatch _request = new();

    /// <summary>
    /// Gets all tracked IPv4 and IPv6 connections. The result is not an atomic snapshot, since connections can open and close during the
    /// dump.
    /// </summary>
    /// <returns>The connections in the network namespace.</returns>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    internal IReadOnlyList<TrackedConnection> GetConnections()
    {
        var list = new List<TrackedConnection>();
        ReadConnections(onlyOpen: false, list.Add);
        return list;
    }

    /// <summary>Like <see cref="GetConnections"/>, but passes each connection to a callback instead of building a list.</summary>
    /// <param name="onlyOpen">
    /// Whether to skip TCP connections that are closed or not yet established. Skipped connections cause no allocations.
    /// </param>
    /// <param name="onConnection">Receives each connection.</param>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    internal void ReadConnections(bool onlyOpen, Action<TrackedConnection> onConnection)
    {
        lock (_gate)
        {
            _request.Clear();
            _request.Begin(ConntrackWire.Get, NetlinkFlags.Dump).Header(ConntrackWire.HeaderFor(null)).End();
            _socket.Read(_request, "list tracked connections", (onlyOpen, onConnection), static (in message, state) =>
            {
                if ((!state.onlyOpen || ConntrackWire.IsOpen(message)) && ConntrackWire.Read(message) is { } connection)
                {
                    state.onConnection(connection);
                }
            });
        }
    }

    /// <summary>
    /// Deletes all tracked connections to a server, so that their next packets go through NAT and load balancing again. Call this after
    /// removing a UDP server from the rules. Otherwise, clients that reuse a source port keep being routed to it.
    /// </summary>
    /// <param name="server">
    /// The server's real address (the source of its replies before NAT), not the address that clients connect to.
    /// </param>
    /// <param name="protocol">The protocol to match, or null (the default) for all protocols.</param>
    /// <param name="port">The server port to match, or 0 (the default) for all ports.</param>
    /// <returns>The number of connections deleted, excluding any that expired during the call.</returns>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public int Remove(IPAddress server, ProtocolType? protocol = null, ushort port = 0)
    {
        ArgumentNullException.ThrowIfNull(server);
        return Remove(server, new ConntrackWire.ConntrackServer(server.GetAddressBytes(), (byte?)protocol, port));
    }

    /// <summary>
    /// Deletes a removed server's connections that can safely be rerouted: UDP flows and connections that haven't seen a reply.
    /// </summary>
    /// <param name="server">The server's real address, as in <see cref="Remove(IPAddress, ProtocolType?, ushort)"/>.</param>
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
            _socket.Read(_request, "list tracked connections", (desired, deletions), static (in message, state) =>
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
