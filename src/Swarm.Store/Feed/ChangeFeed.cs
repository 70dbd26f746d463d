// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Store;

/// <summary>Sends all committed changes to any number of readers. Thread-safe.</summary>
/// <remarks>
/// Each reader has its own buffer of limited size. If a reader is too slow, it loses the buffered changes and receives a reset. A slow
/// reader does not delay the writer or the other readers.
/// </remarks>
public sealed class ChangeFeed
{
    /// <summary>The default capacity of a reader: 10,000 changes.</summary>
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

    /// <summary>Creates a reader. Its first item is a reset with the current state.</summary>
    /// <param name="capacity">The maximum number of buffered changes, at least 1. An item without changes counts as one change.</param>
    /// <returns>The reader. Dispose it after use.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The capacity is below 1.</exception>
    public FeedReader Subscribe(int capacity = DefaultCapacity) => Subscribe(capacity, FeedItem.AllKinds);

    /// <summary>Creates a reader for some kinds of objects. Its first item is a reset with the current state.</summary>
    /// <remarks>
    /// <see cref="FeedReader.TryRead"/> returns all log entries that change no such object as one item without changes. They end a wait only
    /// after they have replaced about 1 MiB of objects, so that the consumer can release its older state.
    /// </remarks>
    /// <param name="capacity">The maximum number of buffered changes, at least 1.</param>
    /// <param name="kinds">The kinds of objects.</param>
    /// <returns>The reader. Dispose it after use.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The capacity is below 1.</exception>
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
