// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Threading.Channels;
using Microsoft.Extensions.Hosting;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.EngineApi.Http;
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

/// <summary>Selects events as Docker does. Immutable.</summary>
/// <param name="filters">The filters of the client. Docker ignores unknown keys.</param>
internal sealed class EventFilter(Filters filters)
{
    // Each key matches events of all types: the filter 'container=web' also selects events of a service with this name.
    private static readonly string[] ObjectKeys =
    [
        "daemon",
        "container",
        "plugin",
        "volume",
        "network",
        "node",
        "service",
        "secret",
        "config",
    ];

    // The actions of these events continue after a colon.
    private static readonly string[] LongActions = ["health_status", "exec_create", "exec_start"];

    /// <summary>Gets whether the client receives an event of the cluster.</summary>
    public bool Matches(DockerEvent e)
    {
        string name = e.Actor.Attributes.GetValueOrDefault("name", "");
        return MatchesAction(e.Action)
            && filters.Matches("type", e.Type)
            && filters.Matches("scope", e.Scope)
            && filters.Matches("image", e.Actor.Id)
            && filters.MatchesLabels("label", e.Actor.Attributes)
            && Array.TrueForAll(ObjectKeys, key => filters.MatchesPrefix(key, e.Actor.Id) || filters.MatchesPrefix(key, name));
    }

    private bool MatchesAction(string action) =>
        filters["event"].Intersect(LongActions).Any() ? filters.MatchesPrefix("event", action) : filters.Matches("event", action);
}

/// <summary>Converts changes of stored objects into Docker's events. Pure.</summary>
internal static class EventMapping
{
    public static readonly ObjectKind[] Kinds =
    [
        ObjectKind.Node,
        ObjectKind.Service,
        ObjectKind.Network,
        ObjectKind.Secret,
        ObjectKind.Config,
    ];

    private const long NanosecondsPerSecond = 1_000_000_000;

    /// <summary>Describes a change of an object whose kind is in <see cref="Kinds"/>.</summary>
    /// <param name="change">The change.</param>
    /// <param name="now">The current time in nanoseconds. Removed objects have no other time.</param>
    public static DockerEvent Describe(StoreChange change, long now)
    {
        IStoreObject o = change.Subject;

        // Unlike in Docker's lists, a name in the spec of a node has priority over its host name.
        string name = o.Name.Length > 0 ? o.Name : ObjectNaming.GetName(o);
        var attributes = new Dictionary<string, string>(StringComparer.Ordinal) { ["name"] = name };
        if (change is { Old: Node oldNode, New: Node node })
        {
            AddDifferences(attributes, oldNode, node);
        }
        else if (change is { Old: Service oldService, New: Service service })
        {
            AddDifferences(attributes, oldService, service);
        }

        (string action, long time) = change.Action switch
        {
            ChangeAction.Create => ("create", UnixTime.FromTimestamp(o.Meta?.CreatedAt)),
            ChangeAction.Remove => ("remove", now),
            _ => ("update", UnixTime.FromTimestamp(o.Meta?.UpdatedAt)),
        };
        return new DockerEvent
        {
            Type = EnumText.Write(o.Kind),
            Action = action,
            Actor = new DockerEventActor { Id = o.Id, Attributes = attributes },
            Scope = "swarm",
            Time = time / NanosecondsPerSecond,
            TimeNano = time,
        };
    }

    private static void AddDifferences(Dictionary<string, string> attributes, Node old, Node node)
    {
        Add(attributes, "availability", GetAvailability(old), GetAvailability(node));
        Add(attributes, "role", EnumText.Write(old.Role), EnumText.Write(node.Role));
        Add(attributes, "state", GetState(old), GetState(node));
    }

    private static void AddDifferences(Dictionary<string, string> attributes, Service old, Service service)
    {
        if (old.Spec?.Task?.Container is { } oldContainer && service.Spec?.Task?.Container is { } container)
        {
            Add(attributes, "image", oldContainer.Image, container.Image);
        }

        if (old.Spec?.Replicated is { } oldReplicated && service.Spec?.Replicated is { } replicated)
        {
            Add(
                attributes,
                "replicas",
                oldReplicated.Replicas.ToString(CultureInfo.InvariantCulture),
                replicated.Replicas.ToString(CultureInfo.InvariantCulture)
            );
        }

        if (old.UpdateStatus is not null && service.UpdateStatus is not null)
        {
            Add(attributes, "updatestate", GetState(old.UpdateStatus), GetState(service.UpdateStatus));
        }
        else if (service.UpdateStatus is not null)
        {
            attributes["updatestate.new"] = GetState(service.UpdateStatus);
        }
    }

    private static void Add(Dictionary<string, string> attributes, string name, string old, string value)
    {
        if (old != value)
        {
            attributes[name + ".old"] = old;
            attributes[name + ".new"] = value;
        }
    }

    private static string GetAvailability(Node node) => EnumText.Write(node.Spec?.Availability ?? NodeSpec.Types.Availability.Active);

    private static string GetState(Node node) => EnumText.Write(node.Status?.State ?? NodeStatus.Types.State.Unknown);

    // For example, rollback_started.
    private static string GetState(UpdateStatus status) =>
        EnumText.Write(status.State).Replace("rollback", "rollback_", StringComparison.Ordinal);
}
