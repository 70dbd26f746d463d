// SPDX-License-Identifier: Apache-2.0
using System.Threading.Channels;
using Microsoft.Extensions.Hosting;
using Swarm.Api.Objects;
using Swarm.EngineApi.Json;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.EngineApi.Events;

/// <summary>
/// The events of the cluster while this node is a manager. Keeps the last events, because clients can request events from before their
/// request. The history stays when the node leaves its cluster. Thread-safe.
/// </summary>
internal sealed class ClusterEvents(ClusterAccess node, TimeProvider time) : BackgroundService
{
    /// <summary>The number of events in the history, as in Docker.</summary>
    public const int MaxHistory = 256;

    // The node does not notify anybody when its manager part starts.
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly Queue<DockerEvent> _history = new();
    private readonly List<EventSubscription> _subscriptions = [];
    private SwarmManager? _manager;
    private long _checkedAt = UnixTime.GetNow(time);
    private Task _following = Task.CompletedTask;

    /// <summary>Gets whether this object collects the events of a manager part now.</summary>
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

    /// <summary>Starts to collect events for a client. It misses no event after this call.</summary>
    /// <returns>The events. Dispose it after use.</returns>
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

    /// <summary>Adds an event to the history, and sends it to all clients.</summary>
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
            // The program stops.
        }
    }

    // Each cluster of this node has its own manager part.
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

            // After the node has left its cluster, the state of the cluster must not stay in memory.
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
                    // The first item is the current state. Its newest objects are events since the last check. After a later reset, only
                    // the differences are known.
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
/// The events of the cluster for one client. Its memory is limited: if the client stops reading, it misses later events, as with Docker.
/// </summary>
/// <param name="filter">Selects the events.</param>
/// <param name="history">The last events before the subscription, from old to new.</param>
/// <param name="onDisposed">Ends the subscription.</param>
internal sealed class EventSubscription(EventFilter filter, IEnumerable<DockerEvent> history, Action<EventSubscription> onDisposed)
    : IDisposable
{
    /// <summary>The maximum number of events that wait for the client.</summary>
    public const int MaxWaiting = 1024;

    private readonly Channel<DockerEvent> _events = Channel.CreateBounded<DockerEvent>(
        new BoundedChannelOptions(MaxWaiting) { FullMode = BoundedChannelFullMode.DropWrite, SingleReader = true }
    );

    /// <summary>Gets the selected events before the subscription.</summary>
    public IReadOnlyList<DockerEvent> History { get; } = [.. history.Where(filter.Matches)];

    /// <summary>Gets the selected events since the subscription.</summary>
    public ChannelReader<DockerEvent> Events => _events.Reader;

    /// <summary>Adds a new event. Never waits.</summary>
    public void Add(DockerEvent e)
    {
        if (filter.Matches(e))
        {
            _events.Writer.TryWrite(e);
        }
    }

    public void Dispose() => onDisposed(this);
}
