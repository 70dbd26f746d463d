// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.ComponentModel;
using System.Net;

namespace Swarm.Rpc.Internal;

/// <summary>Enforces a connection limit by closing the connections that a <see cref="ConnectionLimiter"/> selects. Thread-safe.</summary>
/// <param name="max">The maximum number of connections.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ConnectionQuota(int max)
{
    private readonly Lock _gate = new();
    private readonly ConnectionLimiter _limiter = new(max);
    private readonly Dictionary<long, Action> _connections = [];
    private long _lastId;

    /// <summary>Counts a connection against the quota until the result is disposed. This may evict another connection.</summary>
    /// <param name="peer">The remote endpoint.</param>
    /// <param name="close">Closes the connection. May be called on any thread.</param>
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
        return new Reservation(this, id);
    }

    /// <summary>
    /// Gets a key for a peer's machine or site: its IPv4 address or its IPv6 /64 prefix, since one site can use an entire /64.
    /// </summary>
    internal static ulong SourceOf(EndPoint? endPoint)
    {
        if ((endPoint as IPEndPoint)?.Address is not { } address)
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

    private sealed class Reservation(ConnectionQuota quota, long id) : IDisposable
    {
        public void Dispose() => quota.Leave(id);
    }
}
