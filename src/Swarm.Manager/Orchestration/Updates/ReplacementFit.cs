// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Scheduler;
using Swarm.Scheduler.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Checks whether a slot's replacement task could be scheduled once the old task has stopped.</summary>
/// <remarks>
/// The old tasks' nodes are checked first, since that is where resources will be freed. Because an update checks each node many times, a
/// node's tasks are loaded on first use and its free resources are then tracked incrementally. Not thread-safe.
/// </remarks>
internal sealed class ReplacementFit(PlacementOptions options)
{
    private const string NewTask = "new";

    // How long the cache is kept after the last check.
    private static readonly TimeSpan CacheLifetime = TimeSpan.FromMinutes(1);

    private readonly HashSet<string> _loaded = new(StringComparer.Ordinal);
    private TaskPlacer _placer = new(new NodeSet(options));

    // Whether all nodes and all cluster volumes are loaded.
    private bool _hasAll;
    private DateTimeOffset _lastCheck;
    private ClusterTask? _newTask;
    private ServiceSpec? _newTaskSpec;

    // Caches why no node is suitable for a service, until the next store change.
    private (Service Service, PlacementFailure Failure)? _rejection;

    /// <summary>Updates the cached free resources after a store change.</summary>
    public void OnChanged(in StoreChange change)
    {
        if (_loaded.Count == 0 && !_hasAll)
        {
            return;
        }

        _rejection = null;
        switch (change.Subject)
        {
            case Node when change.Action == ChangeAction.Remove:
                Clear();
                break;
            case Node node when _hasAll || _loaded.Contains(node.Id):
                _loaded.Add(node.Id);
                _placer.Nodes.AddOrUpdateNode(Expected(node));
                break;
            case Volume volume when change.Action == ChangeAction.Remove:
                _placer.Nodes.RemoveVolume(volume.Id);
                break;
            case Volume volume when _hasAll:
                _placer.Nodes.AddOrUpdateVolume(volume);
                break;
            case ClusterTask task when change.Action == ChangeAction.Remove:
                _placer.Nodes.RemoveTask(task.Id);
                break;
            case ClusterTask task:
                AddOrUpdate(task, task.Meta?.UpdatedAt.ToTime() ?? DateTimeOffset.UnixEpoch);
                break;
        }
    }

    /// <summary>
    /// Clears the cache if it hasn't been used recently. Controllers run only in response to changes, so an idle cluster keeps it until the
    /// next one.
    /// </summary>
    public void Trim(DateTimeOffset now)
    {
        if (_loaded.Count > 0 && now - _lastCheck > CacheLifetime)
        {
            Clear();
        }
    }

    /// <summary>Returns the reason a slot's new task can't be scheduled, or null if it can.</summary>
    public PlacementFailure? Check(Service service, SlotKey key, SlotTasks slot, IStoreReader head, DateTimeOffset now)
    {
        _lastCheck = now;
        _placer.Objects = new ObjectReader(head);
        if (ClusterVolumes.GetRequests(service.Spec?.Task).Count > 0)
        {
            LoadAll(head, now); // Tasks on other nodes can use the same volumes.
        }

        try
        {
            PlacementFailure? failure = null;
            foreach (ClusterTask old in slot.Runnable)
            {
                Load(old.NodeId, head, now);
                Release(slot);
                failure = _placer.Check(GetNewTask(service, head, now).WithNodeId(old.NodeId)).Failure;
                if (failure is null)
                {
                    return null;
                }
            }

            // A global service's task can't run on any other node.
            return key.NodeId.Length > 0 ? failure : CheckAllNodes(service, key, slot, head, now);
        }
        finally
        {
            foreach (ClusterTask old in slot.All)
            {
                AddOrUpdate(old, now);
            }
        }
    }

    /// <summary>
    /// Checks whether a pending task will fit beside its slot's old task once nodes have reconnected, and the tasks that are already
    /// stopping or being replaced are gone.
    /// </summary>
    public bool FitsSoon(ClusterTask pending, IStoreReader head, DateTimeOffset now)
    {
        _lastCheck = now;
        _placer.Objects = new ObjectReader(head);
        LoadAll(head, now);
        bool hasNode = pending.NodeId.Length > 0;
        IEnumerable<ClusterTask> tasks = hasNode ? head.TasksByNode(pending.NodeId) : head.All<ClusterTask>();
        ClusterTask[] leaving = [.. tasks.Where(t => t.HoldsResources() && IsLeaving(t, head))];
        try
        {
            Array.ForEach(leaving, t => _placer.Nodes.RemoveTask(t.Id));
            PlacementDecision decision = hasNode ? _placer.Check(pending) : _placer.Place([pending], now)[0];
            return decision.Failure is null || IsPluginError(decision.Failure);
        }
        finally
        {
            _placer.Nodes.RemoveTask(pending.Id);
            Array.ForEach(leaving, t => AddOrUpdate(t, now));
        }
    }

    /// <summary>Checks whether a slot's new task could be scheduled if the tasks from <see cref="FindLeaving"/> were gone.</summary>
    public bool FitsWithout(ClusterTask[] leaving, Service service, SlotKey key, SlotTasks slot, IStoreReader head, DateTimeOffset now)
    {
        LoadAll(head, now);

        // The cached rejection applies only while those tasks hold their resources.
        (Service, PlacementFailure)? rejection = _rejection;
        _rejection = null;
        try
        {
            Array.ForEach(leaving, t => _placer.Nodes.RemoveTask(t.Id));
            return Check(service, key, slot, head, now) is not { } failure || IsPluginError(failure);
        }
        finally
        {
            Array.ForEach(leaving, t => AddOrUpdate(t, now));
            _rejection = rejection;
        }
    }

    /// <summary>Finds the tasks that are meant to release their resources, if a service's update makes no further progress.</summary>
    /// <returns>The tasks that will release them, and those that will not because their own update cannot proceed.</returns>
    public (ClusterTask[] Leaving, ClusterTask[] Stuck) FindLeaving(
        Service service,
        Func<IStoreReader, string, SlotKey, SlotTasks> readSlot,
        IStoreReader head,
        DateTimeOffset now
    )
    {
        ILookup<bool, ClusterTask> holders = head.All<ClusterTask>()
            .Where(static t => t.HoldsResources())
            .ToLookup(t => IsLeaving(t, head));
        ClusterTask[] leaving = [.. holders[true]];
        List<IGrouping<string, ClusterTask>> updates =
        [
            .. holders[false].Where(t => t.ServiceId != service.Id && AwaitsResourceUpdate(t, head)).GroupBy(static t => t.ServiceId),
        ];

        // Each update that can proceed may unblock another. Updates that wait for each other, as in a port swap, are left over.
        while (updates.Find(tasks => tasks.Any(CanBeReplaced)) is { } next)
        {
            updates.Remove(next);
            leaving = [.. leaving, .. next];
        }

        return (leaving, [.. updates.SelectMany(static tasks => tasks)]);

        bool CanBeReplaced(ClusterTask task)
        {
            Service owner = head.Get<Service>(task.ServiceId)!;
            if (UpdateRules.IsPaused(owner) || owner.HasActiveCanaries())
            {
                return false;
            }

            var key = SlotKey.Of(task, owner);
            return task.ObservedState() != TaskState.Running || FitsWithout(leaving, owner, key, readSlot(head, owner.Id, key), head, now);
        }
    }

    /// <summary>Explains why a slot's new task can never run on these nodes, or returns null if it might later.</summary>
    public string? FindSetupProblem(Service service, SlotKey key, IStoreReader head, DateTimeOffset now) =>
        SetupCheck.FindProblem(GetNewTask(service, head, now), head.All<Node>().Where(n => key.NodeId.Length == 0 || n.Id == key.NodeId));

    private static bool IsLeaving(ClusterTask task, IStoreReader head)
    {
        if (task.DesiredState > TaskState.Complete)
        {
            return true;
        }

        if (head.Get<Service>(task.ServiceId) is not { } service)
        {
            return task.ServiceId.Length > 0; // The service was removed, and its tasks are about to be stopped.
        }

        if (!UpdateRules.IsActive(service))
        {
            return false;
        }

        IEnumerable<ClusterTask> slot =
            task.Slot == 0 ? head.TasksByServiceAndNode(service.Id, task.NodeId) : head.TasksBySlot(service.Id, task.Slot);
        return task.ObservedState() == TaskState.Running
            && slot.Any(t => t.Id != task.Id && t.MustRun() && t.ObservedState() >= TaskState.Assigned);
    }

    // A rolling update that changes ports or reservations will also release those of the tasks it hasn't reached yet.
    private static bool AwaitsResourceUpdate(ClusterTask task, IStoreReader head)
    {
        if (head.Get<Service>(task.ServiceId) is not { } service)
        {
            return false;
        }

        bool keepsResources =
            Equals(task.Endpoint?.Spec?.Ports, service.Spec?.Endpoint?.Ports)
            && Equals(task.Spec?.Resources?.Reservations, service.Spec?.Task?.Resources?.Reservations);
        return !keepsResources && TaskFreshness.IsDirty(task, service, head.Get<Node>(task.NodeId));
    }

    /// <summary>Checks whether a plugin threw. That says nothing about the new spec, so the update retries instead of failing.</summary>
    public static bool IsPluginError(PlacementFailure failure) => failure.Counts.Any(static c => c.Reason == PlacementReason.PluginFailed);

    // Every slot's new task has the same requirements, so one task stands in for them all.
    private ClusterTask GetNewTask(Service service, IStoreReader head, DateTimeOffset now)
    {
        if (_newTask is null || _newTask.ServiceId != service.Id || !ReferenceEquals(_newTaskSpec, service.Spec))
        {
            _newTask = TaskFactory
                .Create(NewTask, service, null, 1, "", TaskState.Ready, Timestamp.FromDateTimeOffset(now))
                .WithNetworks(GetNetworks(service, head));
            _newTaskSpec = service.Spec;
        }

        return _newTask;
    }

    // A node is suitable only if it has a driver for each of these networks.
    private static IEnumerable<NetworkAttachment> GetNetworks(Service service, IStoreReader head)
    {
        IEnumerable<Network?> networks = NetworkUsers
            .GetNetworks(service.Spec?.Task, service.Spec)
            .Select(n => head.Get<Network>(n.Target) ?? head.GetByName<Network>(n.Target));
        return networks
            .Append(NetworkUsers.NeedsIngress(service.Spec?.Endpoint) ? NetworkUsers.FindIngress(head) : null)
            .OfType<Network>()
            .Select(static n => new NetworkAttachment { Network = n });
    }

    // After a leader change, nodes aren't READY until they reconnect. That must not fail an update.
    private static Node Expected(Node node) =>
        node.MustBeEmpty() ? node : node.WithStatus((node.Status ?? new NodeStatus()).WithState(NodeStatus.Types.State.Ready));

    private PlacementFailure? CheckAllNodes(Service service, SlotKey key, SlotTasks slot, IStoreReader head, DateTimeOffset now)
    {
        if (_rejection is { } known && ReferenceEquals(known.Service, service))
        {
            return known.Failure;
        }

        LoadAll(head, now);
        Release(slot);
        PlacementFailure? failure = _placer.Place([GetNewTask(service, head, now).WithSlot(key.Slot)], now)[0].Failure;
        _placer.Nodes.RemoveTask(NewTask);
        bool dependsOnSlot = LocalVolumes.GetSources(service.Spec?.Task).Count > 0;
        _rejection = failure is null || dependsOnSlot || IsPluginError(failure) ? null : (service, failure);
        return failure;
    }

    private void LoadAll(IStoreReader head, DateTimeOffset now)
    {
        if (_hasAll)
        {
            return;
        }

        foreach (Node node in head.All<Node>())
        {
            Load(node.Id, head, now);
        }

        foreach (Volume volume in head.All<Volume>())
        {
            _placer.Nodes.AddOrUpdateVolume(volume);
        }

        _hasAll = true;
    }

    private void Load(string nodeId, IStoreReader head, DateTimeOffset now)
    {
        if (head.Get<Node>(nodeId) is not { } node || !_loaded.Add(nodeId))
        {
            return;
        }

        _placer.Nodes.AddOrUpdateNode(Expected(node));
        foreach (ClusterTask task in head.TasksByNode(nodeId))
        {
            _placer.Nodes.AddOrUpdateTask(task, now);
        }
    }

    private void Release(SlotTasks slot)
    {
        foreach (ClusterTask old in slot.All)
        {
            _placer.Nodes.RemoveTask(old.Id);
        }
    }

    private void AddOrUpdate(ClusterTask task, DateTimeOffset now)
    {
        if (_loaded.Contains(task.NodeId))
        {
            _placer.Nodes.AddOrUpdateTask(task, now);
        }
    }

    private void Clear()
    {
        _loaded.Clear();
        _hasAll = false;
        _rejection = null;
        _placer = new TaskPlacer(new NodeSet(options));
    }
}
