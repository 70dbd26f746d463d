// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Testing;

/// <summary>
/// Checks each entry that a manager commits, not only the final state. Not thread-safe.
/// </summary>
/// <remarks>
/// The rules: the state of a task never goes back. A task stays in its slot, and on its node after the assignment. A slot has at most one
/// task that should run, or two if the service starts new tasks first or a task moves to another node. The tasks of a node never reserve
/// more than the node has. The secrets and configs of a service exist. Versions match the index of their entry. Responses match the
/// committed objects.
/// </remarks>
public sealed class ClusterHistoryChecker : IDisposable
{
    private const int MaxStoredServices = 1000;
    private readonly int _capacity;
    private FeedReader _feed;
    private ulong _index;
    private readonly Dictionary<(string Id, ulong Version), Service> _services = [];
    private readonly Queue<(string Id, ulong Version)> _order = [];
    private readonly HashSet<string> _startFirst = new(StringComparer.Ordinal);

    // The tasks that a drain may replace with a task that starts first. They keep the exception if the drain is cancelled.
    private readonly HashSet<string> _drained = new(StringComparer.Ordinal);

    /// <summary>Creates a checker for the entries that are committed from now on.</summary>
    /// <param name="writer">The writer of the manager.</param>
    /// <param name="capacity">Maximum number of entries between two calls of <see cref="Check"/>. More entries are an error.</param>
    public ClusterHistoryChecker(StoreWriter writer, int capacity = 100_000)
    {
        ArgumentNullException.ThrowIfNull(writer);
        _capacity = capacity;
        _feed = Subscribe(writer);
    }

    /// <summary>Gets the number of checked changes.</summary>
    public long Changes { get; private set; }

    /// <summary>Gets the number of created tasks.</summary>
    public long TasksCreated { get; private set; }

    /// <summary>Checks all entries that were committed since the last call.</summary>
    /// <exception cref="InvalidOperationException">A rule was broken. The message names the rule and the index of the entry.</exception>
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
            $"a response contained service {response.Id} at version {version} with a different content than the committed service"
        );
    }

    /// <summary>Checks the remaining entries of a manager that has crashed, and continues with the writer of its next start.</summary>
    /// <param name="writer">The new writer.</param>
    /// <exception cref="InvalidOperationException">A rule was broken, or the new writer lacks a committed entry.</exception>
    public void Follow(StoreWriter writer)
    {
        ArgumentNullException.ThrowIfNull(writer);
        Check();
        Require(writer.Committed.Index >= _index, $"index {_index} was committed, but the log ends at {writer.Committed.Index} now");
        _feed.Dispose();
        _feed = Subscribe(writer);
    }

    /// <inheritdoc/>
    public void Dispose() => _feed.Dispose();

    private FeedReader Subscribe(StoreWriter writer)
    {
        // The first item is the current state. Changes follow it, and the checks start with them.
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

    // A service can change its order while two tasks run. So it keeps the exception.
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

    /// <summary>Gets whether the replacement of a task may start before this task stops, because its node was drained.</summary>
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

        // If a node was DOWN and returns, its tasks can continue.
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
                $"index {item.Index}: node {task.NodeId} has {onNode} tasks of the global service {task.ServiceId} that should run"
            );
            return;
        }

        int inSlot = item.View.TasksBySlot(task.ServiceId, task.Slot).Count(t => ShouldRunWith(task, t) && !WasDrained(t.Id));
        Require(inSlot <= max, $"index {item.Index}: slot {task.Slot} of service {task.ServiceId} has {inSlot} tasks that should run");
    }

    // A replacement with the desired state READY does not run. It waits until the old task has stopped.
    private static bool MayRun(ClusterTask task) =>
        task.DesiredState is TaskState.Running or TaskState.Complete && !task.ObservedState().IsTerminal();

    // The tasks of an earlier run of a batch job can still be stopping. A task that replaces a running task on another node starts first.
    private static bool ShouldRunWith(ClusterTask task, ClusterTask other) =>
        MayRun(other) && Equals(other.JobIteration, task.JobIteration) && RebalanceLabels.GetReplaced(other).Length == 0;

    private static void CheckNode(FeedItem item, ClusterTask? before, ClusterTask after)
    {
        if (NodeReservations.AreHeldBy(after) && (before is null || !NodeReservations.AreHeldBy(before)))
        {
            string? excess = NodeReservations.FindExcess(item.View, after.NodeId);
            Require(excess is null, $"index {item.Index}: node {after.NodeId} got task {after.Id}, but {excess}");
        }
    }
}
