// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Tracks running tasks whose replacement is already starting as part of an update or move, so that spreading can ignore them. The result
/// depends only on the store. Not thread-safe.
/// </summary>
/// <remarks>Old tasks in other slots still count, so tasks stay evenly spread at every step, even if the update pauses.</remarks>
/// <param name="nodes">The node set to update. Tasks must be added to it first.</param>
internal sealed class OutgoingTasks(NodeSet nodes)
{
    // Slots need checking only for start-first services and moving tasks. A service stays in the set even if its spec changes, since that
    // can happen mid-update.
    private readonly HashSet<string> _startFirst = new(StringComparer.Ordinal);

    /// <summary>Initializes tracking from a full store snapshot.</summary>
    public void Load(IStoreReader state)
    {
        foreach (Service service in state.All<Service>())
        {
            Add(service);
        }

        foreach (ClusterTask task in state.All<ClusterTask>().Where(t => MayStartFirst(t) && IsStarting(t)))
        {
            CheckSlot(task, state);
        }
    }

    /// <summary>Applies a store change.</summary>
    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        switch (change.Subject)
        {
            case ClusterTask task
                when MayStartFirst(task) && IsStarting(change.Old as ClusterTask) != IsStarting(change.New as ClusterTask):
                CheckSlot(task, head);
                break;
            case Service service when change.Action == ChangeAction.Remove:
                _startFirst.Remove(service.Id);
                break;
            case Service service:
                Add(service);
                break;
        }
    }

    private static bool IsStarting(ClusterTask? task) => task is not null && task.ObservedState() < TaskState.Running && task.IsActive();

    private bool MayStartFirst(ClusterTask task) =>
        task.Slot != 0 && (_startFirst.Contains(task.ServiceId) || RebalanceLabels.GetReplaced(task).Length > 0);

    private void Add(Service service)
    {
        if (UpdateRules.Of(service).StartFirst)
        {
            _startFirst.Add(service.Id);
        }
    }

    private void CheckSlot(ClusterTask changed, IStoreReader state)
    {
        ClusterTask[] slot = [.. state.TasksBySlot(changed.ServiceId, changed.Slot)];
        bool isReplaced = Array.Exists(slot, IsStarting);
        foreach (ClusterTask task in slot)
        {
            nodes.SetOutgoing(task.Id, isReplaced && task.ObservedState() == TaskState.Running);
        }
    }
}
