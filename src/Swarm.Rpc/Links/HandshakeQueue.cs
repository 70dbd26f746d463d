// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Rpc.Links;

/// <summary>
/// Admits connections to the TLS handshake only as fast as handshakes complete, and rejects those that have waited too long. Deterministic,
/// with no clock or I/O. Not thread-safe.
/// </summary>
/// <remarks>
/// A handshake that ends after its client gave up causes a retry, which sustains the overload (Bronson et al., "Metastable Failures in
/// Distributed Systems", HotOS 2021). So once a connection has used a third of its wait, the newest goes first, because its client will
/// wait the longest (adaptive LIFO: Maurer, "Fail at Scale", ACM Queue 2015).
/// </remarks>
/// <param name="slots">The maximum number of concurrent handshakes.</param>
/// <param name="maxWait">How long a connection may wait. Waiting costs the server nothing, and delays the client's next attempt.</param>
internal sealed class HandshakeQueue<T>(int slots, TimeSpan maxWait)
{
    private readonly LinkedList<(T Connection, DateTimeOffset Since)> _waiting = [];
    private int _admitted;

    public bool IsEmpty => _waiting.Count == 0;

    public void Add(T connection, DateTimeOffset now) => _waiting.AddLast((connection, now));

    /// <summary>Takes a connection that has waited too long and must be closed. Call this before <see cref="TryAdmit"/>.</summary>
    public bool TryReject(DateTimeOffset now, out T connection) => TryTake(GetAge(now) >= maxWait ? _waiting.First : null, out connection);

    /// <summary>Takes the next connection if a slot is free. The slot stays in use until <see cref="Release"/> is called.</summary>
    public bool TryAdmit(DateTimeOffset now, out T connection)
    {
        LinkedListNode<(T, DateTimeOffset)>? next = GetAge(now) >= maxWait / 3 ? _waiting.Last : _waiting.First;
        bool isAdmitted = TryTake(_admitted < slots ? next : null, out connection);
        _admitted += isAdmitted ? 1 : 0;
        return isAdmitted;
    }

    public void Release() => _admitted--;

    private TimeSpan? GetAge(DateTimeOffset now) => now - _waiting.First?.Value.Since;

    private bool TryTake(LinkedListNode<(T Connection, DateTimeOffset Since)>? entry, out T connection)
    {
        connection = entry is null ? default! : entry.Value.Connection;
        if (entry is not null)
        {
            _waiting.Remove(entry);
        }

        return entry is not null;
    }
}
