// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Store;

/// <summary>A single-consumer reader that returns <see cref="ChangeFeed"/> items in index order.</summary>
/// <remarks>A consumer running on a mailbox resumes on that mailbox after awaiting <see cref="WaitAsync"/>.</remarks>
public sealed class FeedReader : IDisposable
{
    // Limits retained memory: a consumer's last view keeps alive every object replaced or removed since.
    private const long MaxSkippedBytes = 1024 * 1024;

    private readonly Lock _lock = new();
    private readonly Queue<FeedItem> _items = new();
    private readonly ChangeFeed _feed;
    private readonly int _capacity;
    private readonly uint _kinds;
    private StoreView? _resetView;
    private StoreView? _skippedView;
    private long _skippedBytes;
    private int _buffered;
    private bool _completed;
    private TaskCompletionSource<bool>? _waiter;

    internal FeedReader(ChangeFeed feed, int capacity, uint kinds)
    {
        _feed = feed;
        _capacity = capacity;
        _kinds = kinds;
    }

    /// <summary>Reads the next item, if there is one.</summary>
    /// <returns>True if there was an item.</returns>
    public bool TryRead([System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out FeedItem? item)
    {
        lock (_lock)
        {
            if (_resetView is { } view)
            {
                _resetView = null;
                item = new FeedItem(view, [], isReset: true);
                return true;
            }

            if (_items.TryDequeue(out item))
            {
                _buffered -= Weight(item);
                return true;
            }

            if (_skippedView is { } skipped)
            {
                _skippedView = null;
                _skippedBytes = 0;
                item = new FeedItem(skipped, [], isReset: false);
                return true;
            }

            return false;
        }
    }

    /// <summary>Waits until there is an item to read.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>True if an item is available, or false if the feed has completed.</returns>
    /// <exception cref="InvalidOperationException">Another consumer is already waiting.</exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public ValueTask<bool> WaitAsync(CancellationToken cancellationToken = default)
    {
        lock (_lock)
        {
            if (_resetView is not null || _items.Count > 0 || _skippedBytes >= MaxSkippedBytes)
            {
                return new(true);
            }

            if (_completed)
            {
                return new(false);
            }

            if (_waiter is { Task.IsCompleted: false })
            {
                throw new InvalidOperationException(
                    "Another consumer is already waiting on this reader. Create a reader for each consumer."
                );
            }

            _waiter = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        }

        return cancellationToken.CanBeCanceled ? AwaitAsync(_waiter, cancellationToken) : new(_waiter.Task);
    }

    /// <summary>Unsubscribes from the feed. A pending wait returns false.</summary>
    public void Dispose()
    {
        _feed.Remove(this);
        Complete();
    }

    internal void Reset(StoreView view)
    {
        lock (_lock)
        {
            _items.Clear();
            _buffered = 0;
            _resetView = view;
            _skippedView = null;
            _skippedBytes = 0;
            _waiter?.TrySetResult(true);
        }
    }

    internal void Add(FeedItem item)
    {
        lock (_lock)
        {
            if (_resetView is not null)
            {
                _resetView = item.View;
                return;
            }

            if (_kinds != FeedItem.AllKinds && (item.Kinds & _kinds) == 0)
            {
                Skip(item);
                return;
            }

            _skippedView = null;
            _skippedBytes = 0;
            _buffered += Weight(item);
            if (_buffered > _capacity)
            {
                _items.Clear();
                _buffered = 0;
                _resetView = item.View;
            }
            else
            {
                _items.Enqueue(item);
            }

            _waiter?.TrySetResult(true);
        }
    }

    internal void Complete()
    {
        lock (_lock)
        {
            _completed = true;
            _waiter?.TrySetResult(false);
        }
    }

    private static int Weight(FeedItem item) => Math.Max(1, item.Changes.Count);

    private void Skip(FeedItem item)
    {
        _skippedView = item.View;
        _skippedBytes += item.ReplacedBytes;
        if (_skippedBytes >= MaxSkippedBytes)
        {
            _waiter?.TrySetResult(true);
        }
    }

    private static async ValueTask<bool> AwaitAsync(TaskCompletionSource<bool> waiter, CancellationToken cancellationToken)
    {
        using CancellationTokenRegistration registration = cancellationToken.Register(
            static (state, token) => ((TaskCompletionSource<bool>)state!).TrySetCanceled(token),
            waiter
        );
        return await waiter.Task;
    }
}
