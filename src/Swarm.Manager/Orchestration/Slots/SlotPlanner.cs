// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Plans the next change to a slot: replacing a terminated or evicted task, starting a waiting replacement, or stopping a surplus task. The
/// result depends only on the store and the current time.
/// </summary>
internal static class SlotPlanner
{
    /// <summary>Plans the next change to a slot.</summary>
    /// <param name="service">The service that owns the slot.</param>
    /// <param name="slot">The tasks in the slot.</param>
    /// <param name="mayReplace">Whether new tasks are allowed in the slot.</param>
    /// <param name="head">The current state.</param>
    /// <param name="time">The current time.</param>
    /// <param name="options">The orchestration options, which supply the timeouts.</param>
    /// <returns>The next change.</returns>
    public static SlotDecision Plan(
        Service service,
        SlotKey key,
        SlotTasks slot,
        bool mayReplace,
        IStoreReader head,
        ControllerTime time,
        OrchestrationOptions options
    )
    {
        if (NodeReturn.Plan(service, slot, head) is { } returned)
        {
            return returned;
        }

        if (slot.Runnable.Length == 0)
        {
            return PlanInactive(slot);
        }

        if (SlotMove.Find(service, slot, head) is { } move)
        {
            return move.Plan(service, key, slot, head, time);
        }

        ClusterTask main = SelectMain(service, slot, head);
        var info = new SlotInfo(SlotState.Active, main.NodeId, main.ObservedState() == TaskState.Running);
        if (main.IsBeingReplaced())
        {
            return new SlotDecision(info, main, Keep(main), null); // Its replacement failed, or is no longer necessary.
        }

        bool waits = main.DesiredState < slot.Goal;
        DateTimeOffset due = waits ? RestartSupervisor.GetStartTime(main, slot, head, time, options) : time.Now;
        bool early = due > time.Now;
        ClusterTask? kept = slot.Runnable.Length == 1 ? null : KeepWhileStarting(service, slot, main, early, head);
        if (FindSurplus(slot, main, kept) is { } surplus)
        {
            ClusterTask stopped = MustWithdraw(service, main, surplus, head) ? main : surplus;
            return new SlotDecision(info, main, Write(stopped, TaskState.Shutdown), null);
        }

        if (RestartSupervisor.TerminatedUnprompted(main) ? !early : main.ObservedState().IsTerminal() || NodeDrain.MustLeave(main, head))
        {
            return PlanSuccessor(service, key, slot, main, mayReplace, head, info);
        }

        if (waits && !main.ObservedState().IsTerminal() && StartOrderGate.IsHeld(main, service, head))
        {
            return new SlotDecision(info, main, null, null) { IsHeld = true };
        }

        if (waits && !main.ObservedState().IsTerminal() && ReplicaCrashes.Of(main) is { IsHeld: true })
        {
            return new SlotDecision(info, main, null, null);
        }

        // A replacement can fail while waiting to start, for example if its image is missing. Leave it in place until its restart delay
        // elapses, to avoid creating tasks in a tight loop.
        bool isPreparing = kept?.IsBeingReplaced() == true && PullBeforeStop.IsPreparing(main);
        return new SlotDecision(info, main, early || isPreparing || !waits ? null : Write(main, slot.Goal), early ? due : null);
    }

    // Kept separate so that callers allocate the closure only when there is a write.
    internal static Action<IStoreTransaction> Write(ClusterTask task, TaskState desired) => tx => tx.SetDesiredState(task.Id, desired);

    private static Action<IStoreTransaction> Keep(ClusterTask task) =>
        tx =>
        {
            if (tx.Get<ClusterTask>(task.Id) is { } current)
            {
                tx.Update(current.WithReplacement(false));
            }
        };

    private static SlotDecision PlanInactive(SlotTasks slot)
    {
        if (slot.Newest is not { } newest || RestartSupervisor.ShouldRestart(newest, slot))
        {
            return SlotDecision.Nothing;
        }

        return new SlotDecision(new SlotInfo(SlotState.Finished, newest.NodeId, false), newest, null, null);
    }

    private static SlotDecision PlanSuccessor(
        Service service,
        SlotKey key,
        SlotTasks slot,
        ClusterTask main,
        bool mayReplace,
        IStoreReader head,
        SlotInfo info
    )
    {
        if (!mayReplace || !RestartSupervisor.ShouldRestart(main, slot))
        {
            return new SlotDecision(info, main, Write(main, TaskState.Shutdown), null);
        }

        // With start-first, another task in the slot may still be running. The new task neither waits for it nor stops it.
        TaskState desired = RestartSupervisor.GetInitialState(slot, service.Spec?.Task?.Restart, updated: false, head);
        int restarts = RestartSupervisor.CountRestarts(main);
        return new SlotDecision(info, main, Replace, null)
        {
            Event = RestartSupervisor.TerminatedUnprompted(main) ? "restart" : "reschedule",
        };

        void Replace(IStoreTransaction tx)
        {
            tx.SetDesiredState(main.Id, TaskState.Shutdown);
            ClusterTask? model = OldSpecs.ForRestart(main, service, tx);

            // Don't carry the restart count over to a different release.
            bool hasSameWork = model is not null || SpecNormalizer.HasSameWork(main.Spec, service.Spec?.Task);
            tx.CreateTask(service.Id, key, desired, hasSameWork ? restarts : 0, model: model, replaced: main);
        }
    }

    // Selects the main task of the slot. Tasks with the current spec are preferred, then running tasks, then newer tasks.
    private static ClusterTask SelectMain(Service service, SlotTasks slot, IStoreReader head)
    {
        ClusterTask best = slot.Runnable[^1];
        if (slot.Runnable.Length == 1)
        {
            return best;
        }

        int bestRank = Rank(best);
        foreach (ClusterTask task in slot.Runnable.Reverse())
        {
            int rank = Rank(task);
            if (rank > bestRank)
            {
                best = task;
                bestRank = rank;
            }
        }

        return best;

        int Rank(ClusterTask task)
        {
            Node? node = task.NodeId.Length > 0 ? head.Get<Node>(task.NodeId) : null;
            bool runs = task.ObservedState() == TaskState.Running && !NodeDrain.MustLeave(task, node);
            return (TaskFreshness.IsDirty(task, service, node) ? 0 : 2) + (runs ? 1 : 0);
        }
    }

    // A paused update must not stop old tasks, so an in-flight replacement is withdrawn instead.
    private static bool MustWithdraw(Service service, ClusterTask replacement, ClusterTask old, IStoreReader head) =>
        UpdateRules.IsPaused(service)
        && Equals(replacement.SpecVersion, service.SpecVersion)
        && !Equals(old.SpecVersion, service.SpecVersion)
        && old.ObservedState() == TaskState.Running
        && !NodeDrain.MustLeave(old, head);

    private static ClusterTask? FindSurplus(SlotTasks slot, ClusterTask main, ClusterTask? kept)
    {
        foreach (ClusterTask task in slot.Runnable)
        {
            if (task.Id != main.Id && task.Id != kept?.Id)
            {
                return task;
            }
        }

        return null;
    }

    // An update keeps the old task until the new one is running (start-first) or ready to start (stop-first).
    private static ClusterTask? KeepWhileStarting(Service service, SlotTasks slot, ClusterTask main, bool early, IStoreReader head)
    {
        if (main.ObservedState() == TaskState.Running)
        {
            return null;
        }

        bool startFirst = UpdateRules.Of(service).StartFirst;
        bool prepares = main.DesiredState < TaskState.Running && (early || PullBeforeStop.IsPreparing(main));
        return slot.Runnable.LastOrDefault(t =>
            t.Id != main.Id
            && t.ObservedState() == TaskState.Running
            && !NodeDrain.MustLeave(t, head)
            && (startFirst || (prepares && t.IsBeingReplaced()))
        );
    }
}
