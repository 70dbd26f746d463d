// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Finds the running tasks that an update or a move ends soon: another task of their slot is starting. They do not count for spreading.
/// The result depends only on the store. Not thread-safe.
/// </summary>
/// <remarks>
/// The old tasks of the other slots still count. So each step of an update keeps the tasks spread, also if the update then pauses.
/// </remarks>
/// <param name="nodes">Receives the result. Report each task to this set first.</param>
internal sealed class EndingTasks(NodeSet nodes)
{
    // Only these services, and tasks that move, need a look at the slot. A service stays here, because its next spec can end an update.
    private readonly HashSet<string> _startFirst = new(StringComparer.Ordinal);

    /// <summary>Finds the tasks in a complete state.</summary>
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

    /// <summary>Follows a change.</summary>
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
            nodes.SetEnding(task.Id, isReplaced && task.ObservedState() == TaskState.Running);
        }
    }
}
