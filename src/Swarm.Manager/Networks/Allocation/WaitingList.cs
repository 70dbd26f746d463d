// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>
/// The objects that wait for addresses, ports or other objects. After a change, only the objects that wait for it are tried again, in the
/// order in which they started to wait. Not thread-safe.
/// </summary>
internal sealed class WaitingList
{
    private readonly SortedDictionary<string, SortedDictionary<long, NumberOwner>> _queues = new(StringComparer.Ordinal);
    private readonly Dictionary<NumberOwner, (Shortage Shortage, long Number)> _entries = [];
    private readonly Queue<string> _signals = new();

    // The last number that a signal applies to. So an object that must wait again is not tried twice.
    private readonly Dictionary<string, long> _limits = new(StringComparer.Ordinal);
    private long _lastNumber;

    /// <summary>The number of waiting objects.</summary>
    public int Count => _entries.Count;

    /// <summary>Gets the reason why an object waits. Null if it does not wait.</summary>
    public Shortage? Find(NumberOwner owner) =>
        _entries.TryGetValue(owner, out (Shortage Shortage, long Number) entry) ? entry.Shortage : null;

    /// <summary>
    /// Sets the reason why an object waits. Null means that it does not wait. Returns false if the reason did not change.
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

    /// <summary>Reports a change that can help the objects that wait for this key.</summary>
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

    /// <summary>Reports a change that can help all waiting objects.</summary>
    public void SignalAll()
    {
        foreach (string key in _queues.Keys)
        {
            Signal(key);
        }
    }

    /// <summary>Gets the next object to try again. It stays in the list until its reason is set again.</summary>
    /// <param name="canHelp">Whether objects that wait for a key can get something. Otherwise they are not tried.</param>
    /// <param name="owner">The object.</param>
    /// <returns>False if there is nothing to try.</returns>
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

/// <summary>The reason why an object must wait.</summary>
/// <param name="Key">Identifies what the object waits for, for example the id of a network. Changes of it signal this key.</param>
/// <param name="Message">
/// The reason for people, in one line: what is missing, then what to do. It must not change while nothing changes.
/// </param>
/// <param name="NetworkId">The network that can give no address to any object. Empty for other reasons.</param>
internal sealed record Shortage(string Key, string Message, string NetworkId = "");
