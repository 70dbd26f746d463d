// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>A contiguous buffer of the most recent committed changes. Thread-safe.</summary>
/// <param name="maxChanges">The maximum number of changes to keep.</param>
/// <param name="maxBytes">The approximate memory limit, in bytes.</param>
internal sealed class WatchHistory(int maxChanges, long maxBytes = long.MaxValue)
{
    // Accounts for the superseded tree nodes that each item keeps alive.
    private const int ItemBytes = 4 * 1024;
    private const int ChangeBytes = 1024;
    private readonly Lock _lock = new();
    private readonly Queue<FeedItem> _items = new();
    private int _changes;
    private long _bytes;

    // The history covers log indexes from _startIndex (exclusive) to _lastIndex (inclusive).
    private ulong _startIndex;
    private ulong _lastIndex;
    private StoreView? _startState;
    private bool _hasStarted;
    private readonly List<TaskCompletionSource> _waiters = [];

    /// <summary>Appends the next change feed item.</summary>
    public void Add(FeedItem item)
    {
        lock (_lock)
        {
            if (item.IsReset)
            {
                _items.Clear();
                _changes = 0;
                _bytes = 0;
                _startIndex = item.Index;
                _startState = item.View;
            }
            else if (item.Changes.Count > 0)
            {
                _items.Enqueue(item);
                _changes += item.Changes.Count;
                _bytes += GetBytes(item);
                while (_changes > maxChanges || _bytes > maxBytes)
                {
                    FeedItem oldest = _items.Dequeue();
                    _changes -= oldest.Changes.Count;
                    _bytes -= GetBytes(oldest);
                    _startIndex = oldest.Index;
                    _startState = oldest.View;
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
    public bool TryGet(ulong after, ulong upTo, TaskCompletionSource waiter, out IReadOnlyList<FeedItem>? steps)
    {
        lock (_lock)
        {
            bool isReached = _hasStarted && _lastIndex >= upTo;
            if (!isReached)
            {
                _waiters.Add(waiter);
            }

            steps = after < _startIndex ? null : [.. _items.Where(i => i.Index > after && i.Index <= upTo)];
            return isReached;
        }
    }

    /// <summary>Gets the state as of a log index that the history has reached, or null if the index predates the history.</summary>
    public StoreView? FindState(ulong index)
    {
        lock (_lock)
        {
            return index < _startIndex ? null : _items.LastOrDefault(item => item.Index <= index)?.View ?? _startState;
        }
    }

    private static long GetBytes(FeedItem item)
    {
        long bytes = ItemBytes;
        foreach (StoreChange change in item.Changes)
        {
            bytes += ChangeBytes + ((change.Subject as Resource)?.Payload?.Value.Length ?? 0);
        }

        return bytes;
    }
}
