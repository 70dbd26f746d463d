// SPDX-License-Identifier: Apache-2.0
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The most recent committed changes, without gaps. Thread-safe.</summary>
/// <param name="maxChanges">The maximum number of changes to keep.</param>
internal sealed class WatchHistory(int maxChanges)
{
    private readonly Lock _lock = new();
    private readonly Queue<FeedItem> _items = new();
    private int _changes;
    private ulong _before;
    private ulong _last;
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
                _before = item.Index;
            }
            else if (item.Changes.Count > 0)
            {
                _items.Enqueue(item);
                _changes += item.Changes.Count;
                while (_changes > maxChanges)
                {
                    FeedItem oldest = _items.Dequeue();
                    _changes -= oldest.Changes.Count;
                    _before = oldest.Index;
                }
            }

            _last = item.Index;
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
            bool isReached = _hasStarted && _last >= upTo;
            if (!isReached)
            {
                _waiters.Add(waiter);
            }

            steps = after < _before ? null : [.. _items.Where(i => i.Index > after && i.Index <= upTo)];
            return isReached;
        }
    }
}
