// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Tests;

/// <summary>
/// Checks cluster invariants after every committed entry, rather than only in the final state. This type is not thread-safe.
/// </summary>
/// <remarks>
/// The following invariants are checked:
/// <list type="bullet">
/// <item>A task's state never regresses.</item>
/// <item>A task never changes its slot or, once assigned, its node.</item>
/// <item>A slot has at most one task that should be running, or two during a start-first update or a move to another node.</item>
/// <item>Reservations never exceed a node's capacity.</item>
/// <item>The secrets and configs that a service references exist.</item>
/// <item>Object versions match their entry's index.</item>
/// <item>Responses match the committed objects.</item>
/// </list>
/// </remarks>
internal sealed class ClusterHistoryChecker : IDisposable
{
    private const int MaxStoredServices = 1000;
    private readonly int _capacity;
    private FeedReader _feed;
    private ulong _index;
    private readonly Dictionary<(string Id, ulong Version), Service> _services = [];
    private readonly Queue<(string Id, ulong Version)> _order = [];
    private readonly HashSet<string> _startFirst = new(StringComparer.Ordinal);

    // Tasks that a drain may replace in start-first order. They stay exempt from the slot limit even if the drain is canceled.
    private readonly HashSet<string> _drained = new(StringComparer.Ordinal);

    /// <summary>Creates a checker for entries committed from now on.</summary>
    /// <param name="writer">The manager's store writer.</param>
    /// <param name="capacity">
    /// The maximum number of changes to buffer between calls to <see cref="Check"/>. Exceeding it fails the check.
    /// </param>
    public ClusterHistoryChecker(StoreWriter writer, int capacity = 100_000)
    {
        ArgumentNullException.ThrowIfNull(writer);
        _capacity = capacity;
        _feed = Subscribe(writer);
    }

    /// <summary>Gets the number of changes checked.</summary>
    public long Changes { get; private set; }

    /// <summary>Gets the number of tasks created.</summary>
    public long TasksCreated { get; private set; }

    /// <summary>Checks all entries that were committed since the last call.</summary>
    /// <exception cref="InvalidOperationException">
    /// An invariant was violated. The message identifies the invariant and the entry index.
    /// </exception>
    public void Check()
    {
        while (_feed.TryRead(out FeedItem? item))
        {
            Require(!item.IsReset, $"index {item.Index}: too many entries were committed between two checks");
            _index = item.Index;
            foreach (Service service in item.Changes.Select(static c => c.New).OfType<Service>())
            {
                StoreOrder(service);
            }

            StoreDrained(item);
            foreach (StoreChange change in item.Changes)
            {
                Changes++;
                CheckChange(item, change);
            }
        }
    }

    /// <summary>Checks that a service in a response is equal to the committed service of the same version.</summary>
    /// <param name="response">The service in the response.</param>
    /// <exception cref="InvalidOperationException">The service was never committed in this form.</exception>
    public void CheckResponse(Service response)
    {
        ArgumentNullException.ThrowIfNull(response);
        Check();
        ulong version = response.Meta.Version.Index;
        Require(
            _services.TryGetValue((response.Id, version), out Service? committed),
            $"a response contained service {response.Id} at version {version}, which was never committed"
        );
        Require(
            response.Equals(committed),
            $"a response contained service {response.Id} at version {version} with content that differs from the committed service"
        );
    }

    /// <summary>Checks a crashed manager's remaining entries, then switches to the restarted manager's writer.</summary>
    /// <param name="writer">The new writer.</param>
    /// <exception cref="InvalidOperationException">An invariant was violated, or the new writer is missing a committed entry.</exception>
    public void Attach(StoreWriter writer)
    {
        ArgumentNullException.ThrowIfNull(writer);
        Check();
        Require(writer.Committed.Index >= _index, $"index {_index} was committed, but the log now ends at {writer.Committed.Index}");
        _feed.Dispose();
        _feed = Subscribe(writer);
    }

    /// <inheritdoc/>
    public void Dispose() => _feed.Dispose();

    private FeedReader Subscribe(StoreWriter writer)
    {
        // The first item is the current state, which is only a baseline for checking later changes.
        FeedReader feed = writer.Feed.Subscribe(_capacity);
        while (feed.TryRead(out FeedItem? item))
        {
            StoreDrained(item);
            foreach (Service service in item.View.All<Service>())
            {
                StoreOrder(service);
            }
        }

        return feed;
    }

    private static void Require([DoesNotReturnIf(false)] bool condition, string message)
    {
        if (!condition)
        {
            throw new InvalidOperationException(message);
        }
    }

    private void CheckChange(FeedItem item, StoreChange change)
    {
        if (change.New is { } created)
        {
            Require(
                created.Meta!.Version.Index == item.Index && (change.Old?.Meta?.Version.Index ?? 0) <= item.Index,
                $"index {item.Index}: {created.Kind} {created.Id} has version {created.Meta.Version.Index}"
            );
        }

        switch (change.New)
        {
            case Service service:
                StoreService(service);
                CheckReferences(item, service.Id);
                break;
            case ClusterTask task when change.Old is ClusterTask before:
                CheckStep(item.Index, before, task);
                CheckSlot(item, task);
                CheckNode(item, before, task);
                break;
            case ClusterTask task:
                TasksCreated++;
                CheckSlot(item, task);
                CheckNode(item, null, task);
                break;
        }
    }

    // Once start-first, a service is always allowed two tasks per slot, because its update order can change while both are running.
    private void StoreOrder(Service service)
    {
        if (
            service.Spec?.Update?.Order == UpdateConfig.Types.UpdateOrder.StartFirst
            || service.Spec?.Rollback?.Order == UpdateConfig.Types.UpdateOrder.StartFirst
        )
        {
            _startFirst.Add(service.Id);
        }
    }

    private void StoreDrained(FeedItem item)
    {
        if (!item.IsReset && !item.Changes.Any(static c => c.New is Node or Service))
        {
            return;
        }

        _drained.RemoveWhere(id => item.View.Get<ClusterTask>(id) is null);
        _drained.UnionWith(
            from node in item.View.All<Node>()
            where node.IsDraining()
            from task in item.View.TasksByNode(node.Id)
            where DrainRules.GetOrder(item.View.Get<Service>(task.ServiceId)?.Spec, task, node) == DrainOrder.StartFirst
            select task.Id
        );
    }

    /// <summary>Determines whether a node drain allows this task's replacement to start before the task stops.</summary>
    internal bool WasDrained(string taskId) => _drained.Contains(taskId);

    private void StoreService(Service service)
    {
        var key = (service.Id, service.Meta.Version.Index);
        _services[key] = service;
        _order.Enqueue(key);
        if (_order.Count > MaxStoredServices)
        {
            _services.Remove(_order.Dequeue());
        }
    }

    private static void CheckReferences(FeedItem item, string serviceId)
    {
        if (item.View.Get<Service>(serviceId)?.Spec?.Task is not { } task)
        {
            return;
        }

        IEnumerable<string> used = task
            .ResourceReferences.Where(static r => r.ResourceType is ResourceType.Secret or ResourceType.Config)
            .Select(static r => r.ResourceId)
            .Concat(task.Container?.Secrets.Select(static s => s.SecretId) ?? [])
            .Concat(task.Container?.Configs.Select(static c => c.ConfigId) ?? []);
        foreach (string id in used)
        {
            bool exists = item.View.Get<Secret>(id) is not null || item.View.Get<Config>(id) is not null;
            Require(exists, $"index {item.Index}: service {serviceId} uses the secret or config {id}, which does not exist");
        }
    }

    private static void CheckStep(ulong index, ClusterTask before, ClusterTask after)
    {
        string name = $"index {index}: task {after.Id}";
        Require(
            after.ObservedState() >= before.ObservedState(),
            $"{name} went back from {before.ObservedState()} to {after.ObservedState()}"
        );

        // Tasks may resume when a DOWN node comes back.
        bool continues =
            before.DesiredState == TaskState.Shutdown
            && before.Annotations?.Labels.GetValueOrDefault("swarm.ext.v1.stopped-while-down") is "";
        Require(
            continues || after.DesiredState >= before.DesiredState,
            $"{name}: the desired state went back from {before.DesiredState} to {after.DesiredState}"
        );
        Require(after.ServiceId == before.ServiceId && after.Slot == before.Slot, $"{name} moved from slot {before.Slot} to {after.Slot}");
        Require(before.NodeId.Length == 0 || after.NodeId == before.NodeId, $"{name} moved from node {before.NodeId} to {after.NodeId}");
        Require(
            after.ObservedState() < TaskState.Assigned || after.ObservedState().IsTerminal() || after.NodeId.Length > 0,
            $"{name} is {after.ObservedState()} but has no node"
        );
    }

    private void CheckSlot(FeedItem item, ClusterTask task)
    {
        if (task.ServiceId.Length == 0 || !MayRun(task))
        {
            return;
        }

        int max = _startFirst.Contains(task.ServiceId) ? 2 : 1;
        if (task.Slot == 0 && !task.HasFirstSlot())
        {
            int onNode = item.View.TasksByServiceAndNode(task.ServiceId, task.NodeId).Count(t => t.Slot == 0 && ShouldRunWith(task, t));
            Require(
                onNode <= max,
                $"index {item.Index}: node {task.NodeId} has {onNode} tasks of global service {task.ServiceId} that should be running"
            );
            return;
        }

        int inSlot = item.View.TasksBySlot(task.ServiceId, task.Slot).Count(t => ShouldRunWith(task, t) && !WasDrained(t.Id));
        Require(
            inSlot <= max,
            $"index {item.Index}: slot {task.Slot} of service {task.ServiceId} has {inSlot} tasks that should be running"
        );
    }

    // A replacement whose desired state is READY is still waiting for the old task to stop.
    private static bool MayRun(ClusterTask task) =>
        task.DesiredState is TaskState.Running or TaskState.Complete && !task.ObservedState().IsTerminal();

    // Exclude tasks from earlier batch job runs, which may still be stopping, and rebalancing replacements, which start first.
    private static bool ShouldRunWith(ClusterTask task, ClusterTask other) =>
        MayRun(other) && Equals(other.JobIteration, task.JobIteration) && RebalanceLabels.GetReplaced(other).Length == 0;

    private static void CheckNode(FeedItem item, ClusterTask? before, ClusterTask after)
    {
        if (NodeReservations.AreHeldBy(after) && (before is null || !NodeReservations.AreHeldBy(before)))
        {
            string? excess = NodeReservations.FindExcess(item.View, after.NodeId);
            Require(excess is null, $"index {item.Index}: node {after.NodeId} was assigned task {after.Id}, but {excess}");
        }
    }
}
