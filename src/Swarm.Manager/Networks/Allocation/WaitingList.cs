// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>
/// Tracks objects that are waiting for addresses, ports or other objects. Signaling a key retries only the objects waiting on it, in FIFO
/// order. Not thread-safe.
/// </summary>
internal sealed class WaitingList
{
    private readonly SortedDictionary<string, SortedDictionary<long, NumberOwner>> _queues = new(StringComparer.Ordinal);
    private readonly Dictionary<NumberOwner, (Shortage Shortage, long Number)> _entries = [];
    private readonly Queue<string> _signals = new();

    // The highest sequence number each signal covers, so that a requeued object is not retried twice.
    private readonly Dictionary<string, long> _limits = new(StringComparer.Ordinal);
    private long _lastNumber;

    /// <summary>The number of waiting objects.</summary>
    public int Count => _entries.Count;

    /// <summary>Gets the reason an object is waiting, or null if it is not.</summary>
    public Shortage? Find(NumberOwner owner) =>
        _entries.TryGetValue(owner, out (Shortage Shortage, long Number) entry) ? entry.Shortage : null;

    /// <summary>
    /// Sets the reason an object is waiting, or removes the object if the reason is null. Returns true if the reason changed.
    /// </summary>
    public bool Set(NumberOwner owner, Shortage? shortage)
    {
        Shortage? before = null;
        if (_entries.Remove(owner, out (Shortage Shortage, long Number) entry))
        {
            before = entry.Shortage;
            SortedDictionary<long, NumberOwner> old = _queues[before.Key];
            old.Remove(entry.Number);
            if (old.Count == 0)
            {
                _queues.Remove(before.Key);
            }
        }

        if (shortage is not null)
        {
            _entries.Add(owner, (shortage, ++_lastNumber));
            if (!_queues.TryGetValue(shortage.Key, out SortedDictionary<long, NumberOwner>? queue))
            {
                queue = [];
                _queues.Add(shortage.Key, queue);
            }

            queue.Add(_lastNumber, owner);
        }

        return before != shortage;
    }

    /// <summary>Schedules a retry for the objects waiting on a key.</summary>
    public void Signal(string key)
    {
        if (_queues.ContainsKey(key))
        {
            if (!_limits.ContainsKey(key))
            {
                _signals.Enqueue(key);
            }

            _limits[key] = _lastNumber;
        }
    }

    /// <summary>Schedules a retry for all waiting objects.</summary>
    public void SignalAll()
    {
        foreach (string key in _queues.Keys)
        {
            Signal(key);
        }
    }

    /// <summary>Gets the next object to retry. It stays queued until <c>Set</c> is called for it.</summary>
    /// <param name="canHelp">Returns whether objects waiting on a key could make progress. If not, they are skipped.</param>
    /// <param name="owner">The object to retry.</param>
    /// <returns>False if there is nothing to retry.</returns>
    public bool TryGetNext(Func<string, bool> canHelp, out NumberOwner owner)
    {
        while (_signals.TryPeek(out string? key))
        {
            if (_queues.TryGetValue(key, out SortedDictionary<long, NumberOwner>? queue) && canHelp(key))
            {
                (long number, NumberOwner first) = queue.First();
                if (number <= _limits[key])
                {
                    owner = first;
                    return true;
                }
            }

            _signals.Dequeue();
            _limits.Remove(key);
        }

        owner = default;
        return false;
    }
}

/// <summary>Describes why an object's allocation is blocked.</summary>
/// <param name="Key">Identifies what the object is waiting for, such as a network ID. Signaled when that resource changes.</param>
/// <param name="Message">
/// A one-line, user-facing explanation of what is missing and what to do. Must be stable while the state is unchanged.
/// </param>
/// <param name="NetworkId">The network that has no addresses available, or empty if the cause is something else.</param>
internal sealed record Shortage(string Key, string Message, string NetworkId = "");
