// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.ComponentModel;
using System.Net;

namespace Swarm.Rpc.Internal;

/// <summary>Closes connections when there are too many of one kind. A <see cref="ConnectionLimiter"/> selects them. Thread-safe.</summary>
/// <param name="max">The maximum number of connections.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ConnectionQuota(int max)
{
    private readonly Lock _gate = new();
    private readonly ConnectionLimiter _limiter = new(max);
    private readonly Dictionary<long, Action> _connections = [];
    private long _lastId;

    /// <summary>Counts a connection until the result is disposed. This can close another connection.</summary>
    /// <param name="peer">The other side of the connection.</param>
    /// <param name="close">Closes the connection. It is called on any thread.</param>
    public IDisposable Enter(EndPoint? peer, Action close)
    {
        Action? closeExcess = null;
        long id;
        lock (_gate)
        {
            id = ++_lastId;
            _connections.Add(id, close);
            if (_limiter.Add(id, SourceOf(peer)) is { } selected)
            {
                _connections.Remove(selected, out closeExcess);
            }
        }

        closeExcess?.Invoke();
        return new Place(this, id);
    }

    /// <summary>
    /// Gets a number for the machine or site of a peer: its IPv4 address, or the first 64 bits of its IPv6 address. One site can use all
    /// IPv6 addresses with the same first 64 bits.
    /// </summary>
    internal static ulong SourceOf(EndPoint? endPoint)
    {
        if (endPoint is not IPEndPoint { Address: { } address })
        {
            return 0;
        }

        byte[] bytes = (address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).GetAddressBytes();
        return bytes.Length == 4 ? BinaryPrimitives.ReadUInt32BigEndian(bytes) : BinaryPrimitives.ReadUInt64BigEndian(bytes);
    }

    private void Leave(long id)
    {
        lock (_gate)
        {
            _limiter.Remove(id);
            _connections.Remove(id);
        }
    }

    private sealed class Place(ConnectionQuota quota, long id) : IDisposable
    {
        public void Dispose() => quota.Leave(id);
    }
}

/// <summary>
/// Selects the connection to close when there are too many. It selects the oldest connection of the source with the most connections. So
/// one source cannot exclude other sources, and a new connection always has time for a few calls. Not thread-safe.
/// </summary>
/// <param name="max">The maximum number of connections.</param>
internal sealed class ConnectionLimiter(int max)
{
    private readonly Dictionary<long, (ulong Source, LinkedListNode<long> Node)> _connections = [];
    private readonly Dictionary<ulong, LinkedList<long>> _sources = [];

    /// <summary>Gets the number of connections.</summary>
    public int Count => _connections.Count;

    /// <summary>Adds a connection.</summary>
    /// <param name="connection">The id of the connection. Later connections have higher ids.</param>
    /// <param name="source">The source of the connection.</param>
    /// <returns>The connection to close, which is already removed. Null if there are not too many.</returns>
    public long? Add(long connection, ulong source)
    {
        if (!_sources.TryGetValue(source, out LinkedList<long>? ids))
        {
            ids = [];
            _sources.Add(source, ids);
        }

        _connections.Add(connection, (source, ids.AddLast(connection)));
        if (Count <= max)
        {
            return null;
        }

        long excess = _sources.Values.MaxBy(static s => (s.Count, -s.First!.Value))!.First!.Value;
        Remove(excess);
        return excess;
    }

    /// <summary>Removes a connection, if it is still present.</summary>
    public void Remove(long connection)
    {
        if (_connections.Remove(connection, out (ulong Source, LinkedListNode<long> Node) found))
        {
            LinkedList<long> ids = _sources[found.Source];
            ids.Remove(found.Node);
            if (ids.Count == 0)
            {
                _sources.Remove(found.Source);
            }
        }
    }
}
