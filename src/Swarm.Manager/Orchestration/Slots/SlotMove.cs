// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Why a slot is moving to another node.</summary>
internal enum MoveReason
{
    /// <summary>Its node is draining. The move creates the successor, and retries until one starts.</summary>
    Drain,

    /// <summary>
    /// <see cref="RebalanceController"/> has created a successor, labeled with the old task's ID. The move ends if that task fails or the
    /// service is updated.
    /// </summary>
    Rebalance,
}

/// <summary>
/// Moves a slot to another node. The old task keeps running until its successor is running or, with stop-first, ready to start. A move
/// depends only on the store and the current time, so a new leader resumes it.
/// </summary>
/// <remarks>
/// A drain is not an update, so the successor inherits the old task's spec. It becomes the slot's main task, which an update can then
/// replace as usual. If a move is cut short, <see cref="SlotPlanner"/> keeps one of the two tasks.
/// </remarks>
internal readonly record struct SlotMove(MoveReason Reason, ClusterTask Old, ClusterTask? Successor)
{
    private static readonly TimeSpan MinRetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>Returns a slot's current move, or null if there is none. A drain takes over a rebalance.</summary>
    public static SlotMove? Find(Service service, SlotTasks slot, IStoreReader head)
    {
        foreach (ClusterTask task in slot.Runnable)
        {
            if (task.ObservedState() == TaskState.Running && task.IsMoving(service, head.Get<Node>(task.NodeId)))
            {
                return CreateDrain(task, slot, head);
            }
        }

        return slot.Runnable.Length > 1 ? FindRebalance(service, slot, head) : null;
    }

    /// <summary>Plans the next change to the slot.</summary>
    public SlotDecision Plan(Service service, SlotKey key, SlotTasks slot, IStoreReader head, ControllerTime time)
    {
        ClusterTask old = Old;
        ClusterTask? successor = Successor;
        bool isDrain = Reason == MoveReason.Drain;

        // A rebalance always starts first. A drain that began that way stays so, even if the service now has only one replica.
        bool startsFirst =
            !isDrain
            || successor?.DesiredState == TaskState.Running
            || DrainRules.GetOrder(service.Spec, old, head.Get<Node>(old.NodeId)!) == DrainOrder.StartFirst;
        var info = new SlotInfo(SlotState.Active, old.NodeId, old.ObservedState() == TaskState.Running);
        var wait = new SlotDecision(info, isDrain ? successor : old, null, null);

        // Only a drain is certain to replace the old task.
        if (old.IsBeingReplaced() != isDrain)
        {
            return wait with { Write = tx => tx.Update(old.WithReplacement(isDrain)) };
        }

        if (successor is null)
        {
            return wait with { Write = tx => Create(tx, old, restarts: 0), Event = "reschedule" };
        }

        if (Array.Find(slot.Runnable, t => t.Id != old.Id && t.Id != successor.Id) is { } surplus)
        {
            return wait with { Write = SlotPlanner.Write(surplus, TaskState.Shutdown) };
        }

        if (successor.ObservedState().IsTerminal() || NodeDrain.MustLeave(successor, head))
        {
            DateTimeOffset due = GetRetryTime(successor, time);
            return due > time.Now ? wait with { Due = due } : wait with { Write = Retry };
        }

        bool isOldLost = !isDrain && !IsReady(old, head);
        if (isOldLost || IsReady(successor, head) || (!startsFirst && IsPrepared(successor)))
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

    private static SlotMove CreateDrain(ClusterTask old, SlotTasks slot, IStoreReader head)
    {
        ClusterTask[] others = Array.FindAll(slot.Runnable, t => t.Id != old.Id);
        return new SlotMove(MoveReason.Drain, old, Array.FindLast(others, t => IsReady(t, head)) ?? others.LastOrDefault());
    }

    private static SlotMove? FindRebalance(Service service, SlotTasks slot, IStoreReader head)
    {
        foreach (ClusterTask task in slot.Runnable)
        {
            string oldId = RebalanceLabels.GetReplaced(task);
            ClusterTask? old = Array.Find(slot.Runnable, t => t.Id == oldId);
            if (
                old is not null
                && !task.ObservedState().IsTerminal()
                && !NodeDrain.MustLeave(task, head)
                && IsCurrent(task)
                && IsCurrent(old)
            )
            {
                return new SlotMove(MoveReason.Rebalance, old, task);
            }
        }

        return null;

        bool IsCurrent(ClusterTask task) => !TaskFreshness.IsDirty(task, service, head.Get<Node>(task.NodeId));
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
