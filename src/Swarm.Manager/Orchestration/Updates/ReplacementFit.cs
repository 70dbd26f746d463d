// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Checks whether the new task of a slot would get a node after the old task has stopped.</summary>
/// <remarks>
/// The old tasks of a slot use resources on their own nodes. So their nodes are checked first, and the other nodes only if necessary. The
/// tasks of a node are read before its first check. Then the free resources follow the changes, because an update checks each node many
/// times. Not thread-safe.
/// </remarks>
internal sealed class ReplacementFit(PlacementOptions options)
{
    private const string NewTask = "new";

    // The time to keep the resources after the last check.
    private static readonly TimeSpan KeepTime = TimeSpan.FromMinutes(1);

    private readonly HashSet<string> _loaded = new(StringComparer.Ordinal);
    private TaskPlacer _placer = new(new NodeSet(options));

    // Whether all nodes and all cluster volumes are loaded.
    private bool _hasAll;
    private DateTimeOffset _lastCheck;
    private ClusterTask? _newTask;
    private ServiceSpec? _newTaskSpec;

    // The reason why no node is suitable for a service. Valid until the next change.
    private (Service Service, PlacementFailure Failure)? _rejection;

    /// <summary>Updates the free resources after a change of Head.</summary>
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
    /// Releases the memory if there was no check for some time. Controllers run only after changes, so an idle cluster keeps the memory
    /// until the next change.
    /// </summary>
    public void Trim(DateTimeOffset now)
    {
        if (_loaded.Count > 0 && now - _lastCheck > KeepTime)
        {
            Clear();
        }
    }

    /// <summary>Gets the reason why no node is suitable for the new task of a slot. Null if a node is suitable.</summary>
    public PlacementFailure? Check(Service service, SlotKey key, SlotTasks slot, IStoreReader head, DateTimeOffset now)
    {
        _lastCheck = now;
        _placer.Objects = new ObjectReader(head);
        if (TaskVolumes.GetRequests(service.Spec?.Task).Count > 0)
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

            // A task of a global service cannot run on another node.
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

    /// <summary>Checks whether a plugin threw. That says nothing about the new spec, so the update retries instead of failing.</summary>
    public static bool IsPluginError(PlacementFailure failure) => failure.Counts.Any(static c => c.Reason == PlacementReason.PluginFailed);

    // The new tasks of all slots have the same requirements, so one task represents all of them.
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

    // A suitable node has the drivers of all networks.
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

    // After a change of leader, nodes are not READY until they have reported to the new leader. An update must not fail because of that.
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
