// SPDX-License-Identifier: Apache-2.0
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>A contiguous buffer of the most recent committed changes. Thread-safe.</summary>
/// <param name="maxChanges">The maximum number of changes to keep.</param>
/// <param name="maxBytes">The approximate memory limit, in bytes.</param>
internal sealed class WatchHistory(int maxChanges, long maxBytes = long.MaxValue)
{
    private readonly Lock _lock = new();
    private readonly Queue<HistoryEntry> _entries = new();
    private readonly RecentStates _states = new(maxChanges, maxBytes / 2);
    private int _changes;
    private long _bytes;

    // The history covers log indexes from _startIndex (exclusive) to _lastIndex (inclusive).
    private ulong _startIndex;
    private ulong _lastIndex;
    private bool _hasStarted;
    private readonly List<TaskCompletionSource> _waiters = [];

    /// <summary>Appends the next change feed item.</summary>
    public void Add(FeedItem item)
    {
        lock (_lock)
        {
            if (item.IsReset)
            {
                _entries.Clear();
                _changes = 0;
                _bytes = 0;
                _startIndex = item.Index;
                _states.Reset(item.View);
            }
            else if (item.Changes.Count > 0)
            {
                var entry = new HistoryEntry(item);
                _entries.Enqueue(entry);
                _states.Add(item.View, entry);
                _changes += entry.Count;
                _bytes += entry.Bytes;
                while (_changes > maxChanges || _bytes > maxBytes)
                {
                    HistoryEntry oldest = _entries.Dequeue();
                    _changes -= oldest.Count;
                    _bytes -= oldest.Bytes;
                    _startIndex = oldest.Index;
                }
            }

            _lastIndex = item.Index;
            _hasStarted = true;
            _waiters.ForEach(static w => w.TrySetResult());
            _waiters.Clear();
        }
    }

    /// <summary>Gets the changes between two log indexes.</summary>
    /// <param name="after">The last index that the caller already has.</param>
    /// <param name="upTo">The last index to return.</param>
    /// <param name="waiter">Completed when the next item is added, if the history has not reached <paramref name="upTo"/> yet.</param>
    /// <param name="steps">The changes, or null if some have already been evicted.</param>
    /// <returns>False if the history has not reached <paramref name="upTo"/> yet.</returns>
    public bool TryGet(ulong after, ulong upTo, TaskCompletionSource waiter, out IReadOnlyList<HistoryEntry>? steps)
    {
        lock (_lock)
        {
            bool isReached = _hasStarted && _lastIndex >= upTo;
            if (!isReached)
            {
                _waiters.Add(waiter);
            }

            steps = after < _startIndex ? null : [.. _entries.Where(entry => entry.Index > after && entry.Index <= upTo)];
            return isReached;
        }
    }

    /// <summary>Gets the state as of a log index that the history has reached, or null if it is no longer kept.</summary>
    public StoreView? FindState(ulong index)
    {
        lock (_lock)
        {
            return _states.Find(index);
        }
    }
}
