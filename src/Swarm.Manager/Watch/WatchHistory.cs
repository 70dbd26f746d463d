// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The most recent committed changes, without gaps. Thread-safe.</summary>
/// <param name="maxChanges">The maximum number of changes to keep.</param>
/// <param name="maxBytes">The maximum memory that they keep in use, roughly.</param>
internal sealed class WatchHistory(int maxChanges, long maxBytes = long.MaxValue)
{
    // Each item keeps the nodes of the trees that its entry has replaced.
    private const int ItemBytes = 4 * 1024;
    private const int ChangeBytes = 1024;
    private readonly Lock _lock = new();
    private readonly Queue<FeedItem> _items = new();
    private int _changes;
    private long _bytes;

    // The history has all changes after the first of these log indexes, up to the second.
    private ulong _startIndex;
    private ulong _lastIndex;
    private StoreView? _startState;
    private bool _hasStarted;
    private readonly List<TaskCompletionSource> _waiters = [];

    /// <summary>Adds the next item of the change feed.</summary>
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

    /// <summary>Gets the changes after one log index, up to another.</summary>
    /// <param name="after">The last index that the caller already has.</param>
    /// <param name="upTo">The last index to return.</param>
    /// <param name="waiter">Completed when the next item is added, if the history has not reached <paramref name="upTo"/> yet.</param>
    /// <param name="steps">The changes. Null if some of them are no longer in the history.</param>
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

    /// <summary>Gets a state with the objects after an entry that the history has reached. Null if the history begins later.</summary>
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
