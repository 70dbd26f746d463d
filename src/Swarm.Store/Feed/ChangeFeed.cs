// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Store;

/// <summary>Publishes committed changes to any number of readers. This type is thread-safe.</summary>
/// <remarks>
/// Each reader has a bounded buffer. If it overflows, the buffered changes are dropped and the reader receives a reset, so a slow reader
/// never blocks the writer or other readers.
/// </remarks>
public sealed class ChangeFeed
{
    /// <summary>The default reader capacity, 10,000 changes.</summary>
    public const int DefaultCapacity = 10_000;

    private readonly Lock _lock = new();
    private readonly List<FeedReader> _readers = [];
    private StoreView _last;
    private bool _completed;

    internal ChangeFeed(StoreView start) => _last = start;

    /// <summary>Gets the number of readers.</summary>
    internal int ReaderCount
    {
        get
        {
            lock (_lock)
            {
                return _readers.Count;
            }
        }
    }

    /// <summary>Creates a reader. Its first item is a reset with the state at the time of the first read.</summary>
    /// <remarks>Changes committed before that read are part of the reset and are not reported individually.</remarks>
    /// <param name="capacity">The maximum number of buffered changes, at least 1. An item without changes counts as one change.</param>
    /// <returns>A reader that the caller must dispose.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The capacity is less than 1.</exception>
    public FeedReader Subscribe(int capacity = DefaultCapacity) => Subscribe(capacity, FeedItem.AllKinds);

    /// <summary>Creates a reader filtered by object kind. Its first item is a reset with the state at the time of the first read.</summary>
    /// <remarks>
    /// <see cref="FeedReader.TryRead"/> coalesces log entries that don't match the filter into one empty item. Such entries wake a waiting
    /// consumer only once they have replaced about 1 MiB of objects, so that it can release its stale view.
    /// </remarks>
    /// <param name="capacity">The maximum number of buffered changes, at least 1.</param>
    /// <param name="kinds">The object kinds to watch.</param>
    /// <returns>A reader that the caller must dispose.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The capacity is less than 1.</exception>
    public FeedReader Subscribe(int capacity, IReadOnlyCollection<ObjectKind> kinds)
    {
        ArgumentNullException.ThrowIfNull(kinds);
        return Subscribe(capacity, kinds.Aggregate(0u, static (all, kind) => all | FeedItem.Bit(kind)));
    }

    private FeedReader Subscribe(int capacity, uint kinds)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(capacity, 1);
        var reader = new FeedReader(this, capacity, kinds);
        lock (_lock)
        {
            reader.Reset(_last);
            if (_completed)
            {
                reader.Complete();
            }
            else
            {
                _readers.Add(reader);
            }
        }

        return reader;
    }

    internal void Publish(FeedItem item)
    {
        lock (_lock)
        {
            _last = item.View;
            foreach (FeedReader reader in _readers)
            {
                if (item.IsReset)
                {
                    reader.Reset(item.View);
                }
                else
                {
                    reader.Add(item);
                }
            }
        }
    }

    internal void Complete()
    {
        lock (_lock)
        {
            _completed = true;
            foreach (FeedReader reader in _readers)
            {
                reader.Complete();
            }

            _readers.Clear();
        }
    }

    internal void Remove(FeedReader reader)
    {
        lock (_lock)
        {
            _readers.Remove(reader);
        }
    }
}
