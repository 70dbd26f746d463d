// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Migrates a slot off a draining node. The old task keeps running until its successor is running or, with stop-first, ready to start. The
/// result depends only on the store and the current time.
/// </summary>
/// <remarks>
/// A drain is not an update, so the successor inherits the old task's spec. It becomes the slot's main task, which an update can then
/// replace as usual. If the drain is cut short, <see cref="SlotPlanner"/> keeps one of the two tasks.
/// </remarks>
internal static class DrainedSlot
{
    private static readonly TimeSpan MinRetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>Returns the task in a slot that is waiting for a successor, or null if there is none.</summary>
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

    /// <summary>Plans the next change to a slot whose task is being drained.</summary>
    public static SlotDecision Plan(Service service, SlotKey key, SlotTasks slot, ClusterTask old, IStoreReader head, ControllerTime time)
    {
        ClusterTask[] others = Array.FindAll(slot.Runnable, t => t.Id != old.Id);
        ClusterTask? successor = Array.FindLast(others, t => IsReady(t, head)) ?? others.LastOrDefault();

        // A move that began as start-first stays that way, even if the service now has only one replica.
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

    // The old task may be holding a cluster volume that the successor needs.
    private static bool IsPrepared(ClusterTask task) =>
        task.ObservedState() >= TaskState.Ready || PendingReason.Has(task, PlacementReason.VolumeNotAvailable);

    private static DateTimeOffset GetRetryTime(ClusterTask successor, ControllerTime time)
    {
        if (!RestartSupervisor.TerminatedUnprompted(successor))
        {
            return time.Now;
        }

        TimeSpan delay = successor.GetRestartDelay();
        return time.GetStart(successor.StatusAt()).After(delay > MinRetryDelay ? delay : MinRetryDelay);
    }
}
