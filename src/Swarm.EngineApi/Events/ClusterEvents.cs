// SPDX-License-Identifier: Apache-2.0
using System.Threading.Channels;
using Microsoft.Extensions.Hosting;
using Swarm.Api.Objects;
using Swarm.EngineApi.Json;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.EngineApi.Events;

/// <summary>
/// Publishes cluster events while this node is a manager. Recent events are retained for replay, even after the node leaves the cluster.
/// Thread-safe.
/// </summary>
internal sealed class ClusterEvents(ClusterAccess node, TimeProvider time) : BackgroundService
{
    /// <summary>The number of events to retain, matching Docker.</summary>
    public const int MaxHistory = 256;

    // Poll, because the node raises no notification when its manager starts.
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly Queue<DockerEvent> _history = new();
    private readonly List<EventSubscription> _subscriptions = [];
    private SwarmManager? _manager;
    private long _checkedAt = UnixTime.GetNow(time);
    private Task _following = Task.CompletedTask;

    /// <summary>Gets whether events are currently being collected from a manager.</summary>
    public bool HasManager
    {
        get
        {
            lock (_lock)
            {
                return _manager is not null;
            }
        }
    }

    /// <summary>Subscribes a client to all matching events published from this point on.</summary>
    /// <returns>The subscription, which the caller must dispose.</returns>
    public EventSubscription Subscribe(EventFilter filter)
    {
        FollowManager();
        lock (_lock)
        {
            var subscription = new EventSubscription(filter, _history, Unsubscribe);
            _subscriptions.Add(subscription);
            return subscription;
        }
    }

    /// <summary>Adds an event to the history and sends it to all subscribers.</summary>
    public void Publish(DockerEvent e)
    {
        lock (_lock)
        {
            if (_history.Count == MaxHistory)
            {
                _history.Dequeue();
            }

            _history.Enqueue(e);
            _subscriptions.ForEach(s => s.Add(e));
        }
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(CheckInterval, time);
        try
        {
            do
            {
                FollowManager();
            } while (await timer.WaitForNextTickAsync(stoppingToken));
        }
        catch (OperationCanceledException)
        {
            // The application is shutting down.
        }
    }

    // The node gets a new manager instance for each cluster it joins, so resubscribe when it changes.
    private void FollowManager()
    {
        lock (_lock)
        {
            SwarmManager? manager = node.Node.Manager;
            if (manager is not null && manager != _manager)
            {
                FeedReader feed = manager.Writer.Feed.Subscribe(ChangeFeed.DefaultCapacity, EventMapping.Kinds);
                _following = FollowAsync(feed, _checkedAt, _following);
            }

            // Assign even when null so that the cluster state can be garbage collected after the node leaves.
            _manager = manager;
            _checkedAt = UnixTime.GetNow(time);
        }
    }

    private async Task FollowAsync(FeedReader feed, long checkedAt, Task previous)
    {
        await previous;
        using (feed)
        {
            StoreView? last = null;
            while (await feed.WaitAsync())
            {
                while (feed.TryRead(out FeedItem? item))
                {
                    // The first item is a snapshot, so report the objects created since the last check. For later resets, diff against the
                    // previous view.
                    IEnumerable<StoreChange> changes;
                    if (!item.IsReset)
                    {
                        changes = item.Changes;
                    }
                    else if (last is not null)
                    {
                        changes = item.View.ChangesSince(last, EventMapping.Kinds);
                    }
                    else
                    {
                        changes = item
                            .View.ChangesSince(StoreView.Empty, EventMapping.Kinds)
                            .Where(c => UnixTime.FromTimestamp(c.Subject.Meta?.CreatedAt) > checkedAt);
                    }

                    last = item.View;
                    Publish(changes);
                }
            }
        }
    }

    private void Publish(IEnumerable<StoreChange> changes)
    {
        long now = UnixTime.GetNow(time);
        foreach (StoreChange change in changes.Where(static c => EventMapping.Kinds.Contains(c.Subject.Kind)))
        {
            Publish(EventMapping.Describe(change, now));
        }
    }

    private void Unsubscribe(EventSubscription subscription)
    {
        lock (_lock)
        {
            _subscriptions.Remove(subscription);
        }
    }
}

/// <summary>
/// One client's subscription to cluster events. The buffer is bounded, so, as in Docker, a client that stops reading misses later events.
/// </summary>
/// <param name="filter">Selects the events.</param>
/// <param name="history">Recent events from before the subscription, oldest first.</param>
/// <param name="onDisposed">A callback that unsubscribes.</param>
internal sealed class EventSubscription(EventFilter filter, IEnumerable<DockerEvent> history, Action<EventSubscription> onDisposed)
    : IDisposable
{
    /// <summary>The maximum number of buffered events.</summary>
    public const int MaxWaiting = 1024;

    private readonly Channel<DockerEvent> _events = Channel.CreateBounded<DockerEvent>(
        new BoundedChannelOptions(MaxWaiting) { FullMode = BoundedChannelFullMode.DropWrite, SingleReader = true }
    );

    /// <summary>Gets the matching events published before the subscription started.</summary>
    public IReadOnlyList<DockerEvent> History { get; } = [.. history.Where(filter.Matches)];

    /// <summary>Gets the matching events published since the subscription started.</summary>
    public ChannelReader<DockerEvent> Events => _events.Reader;

    /// <summary>Queues a matching event without blocking.</summary>
    public void Add(DockerEvent e)
    {
        if (filter.Matches(e))
        {
            _events.Writer.TryWrite(e);
        }
    }

    public void Dispose() => onDisposed(this);
}
