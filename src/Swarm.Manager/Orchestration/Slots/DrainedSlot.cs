// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Moves a slot away from a draining node. The old task runs until its successor is ready, or for stop-first, until the successor is prepared.
/// The result depends only on the store and the time.
/// </summary>
/// <remarks>
/// A drain is no update: the successor gets the spec of the old task. It is the main task of the slot, so an update then replaces it by
/// its own rules. If the drain ends early, <see cref="SlotPlanner"/> keeps one of the two tasks.
/// </remarks>
internal static class DrainedSlot
{
    private static readonly TimeSpan MinRetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>Finds the task of a slot that waits for its successor. Null if there is none.</summary>
    public static ClusterTask? FindOldTask(Service service, SlotTasks slot, IStoreReader head)
    {
        foreach (ClusterTask task in slot.Runnable)
        {
            if (task.ObservedState() == TaskState.Running && task.IsMoving(service, head.Get<Node>(task.NodeId)))
            {
                return task;
            }
        }

        return null;
    }

    /// <summary>Decides the next change of a slot with such a task.</summary>
    public static SlotDecision Plan(Service service, SlotKey key, SlotTasks slot, ClusterTask old, IStoreReader head, ControllerTime time)
    {
        ClusterTask[] others = Array.FindAll(slot.Runnable, t => t.Id != old.Id);
        ClusterTask? successor = Array.FindLast(others, t => IsReady(t, head)) ?? others.LastOrDefault();

        // A move that has started first continues so, also if the service now has only one replica.
        bool startsFirst =
            successor?.DesiredState == TaskState.Running
            || DrainRules.GetOrder(service.Spec, old, head.Get<Node>(old.NodeId)!) == DrainOrder.StartFirst;
        var wait = new SlotDecision(new SlotInfo(SlotState.Active, old.NodeId, IsRunning: true), successor, null, null);
        if (!old.IsBeingReplaced())
        {
            return wait with { Write = tx => tx.Update(old.WithReplacement(true)) };
        }

        if (successor is null)
        {
            return wait with { Write = tx => Create(tx, old, restarts: 0), Event = "reschedule" };
        }

        if (Array.Find(others, t => t.Id != successor.Id) is { } surplus)
        {
            return wait with { Write = SlotPlanner.Write(surplus, TaskState.Shutdown) };
        }

        if (successor.ObservedState().IsTerminal() || NodeDrain.MustLeave(successor, head))
        {
            DateTimeOffset due = GetRetryTime(successor, time);
            return due > time.Now ? wait with { Due = due } : wait with { Write = Retry };
        }

        if (IsReady(successor, head) || (!startsFirst && IsPrepared(successor)))
        {
            return wait with { Write = SlotPlanner.Write(old, TaskState.Shutdown) };
        }

        bool mustStart = startsFirst && successor.DesiredState < TaskState.Running;
        return mustStart ? wait with { Write = SlotPlanner.Write(successor, TaskState.Running) } : wait;

        void Retry(IStoreTransaction tx)
        {
            tx.SetDesiredState(successor.Id, TaskState.Shutdown);
            Create(tx, UpdateRules.IsPaused(service) ? old : successor, RestartSupervisor.CountRestarts(successor));
        }

        void Create(IStoreTransaction tx, ClusterTask model, int restarts)
        {
            TaskState desired = startsFirst ? TaskState.Running : TaskState.Ready;
            tx.CreateTask(service.Id, key, desired, restarts, canWait: false, OldSpecs.CanCopy(model, service, tx) ? model : null);
        }
    }

    private static bool IsReady(ClusterTask task, IStoreReader head) =>
        task.ObservedState() == TaskState.Running && !NodeDrain.MustLeave(task, head);

    // The old task can have the cluster volume that the successor needs.
    private static bool IsPrepared(ClusterTask task) =>
        task.ObservedState() >= TaskState.Ready || PendingReason.Has(task, PlacementReason.VolumeNotAvailable);

    private static DateTimeOffset GetRetryTime(ClusterTask successor, ControllerTime time)
    {
        if (!RestartSupervisor.EndedByItself(successor))
        {
            return time.Now;
        }

        TimeSpan delay = successor.GetRestartDelay();
        return time.GetStart(successor.StatusAt()).After(delay > MinRetryDelay ? delay : MinRetryDelay);
    }
}
