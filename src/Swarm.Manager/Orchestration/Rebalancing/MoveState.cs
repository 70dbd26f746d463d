// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The state of a move, derived from the old and new tasks so that it survives a leader change.</summary>
/// <param name="Due">When to recheck the move even if nothing has changed, or null if no timer is needed.</param>
/// <param name="Reason">The failure reason, or empty if the move hasn't failed.</param>
/// <param name="MustCancel">Whether the new task failed to start and must be removed.</param>
internal readonly record struct MoveState(MoveResult Result, DateTimeOffset? Due = null, string Reason = "", bool MustCancel = false)
{
    public static MoveState Of(TaskMoveInProgress move, IStoreReader head, ControllerTime time, TimeSpan startTimeout)
    {
        ClusterTask? after = head.Get<ClusterTask>(move.NewTaskId);
        if (after is not null && RestartSupervisor.TerminatedUnprompted(after))
        {
            string error = after.Status.Err.Length > 0 ? after.Status.Err : $"it entered state {after.Status.State}";
            return new MoveState(MoveResult.Failed, Reason: $"the new task {after.Id} failed: {error}");
        }

        // An update, scale-down or node drain may have stopped the new task.
        bool isReplaced = after is null || after.DesiredState > TaskState.Running || after.ObservedState().IsTerminal();
        ClusterTask? before = head.Get<ClusterTask>(move.Move.TaskId);
        if (before is not null && before.DesiredState > TaskState.Running && RestartSupervisor.MayStillRun(before, head))
        {
            return new MoveState(MoveResult.InProgress);
        }

        if (after is null || isReplaced)
        {
            return new MoveState(MoveResult.Skipped);
        }

        if (after.ObservedState() == TaskState.Running)
        {
            // The orchestrator will stop the old task in this turn or the next.
            return new MoveState(before?.DesiredState <= TaskState.Running ? MoveResult.InProgress : MoveResult.Moved);
        }

        if (after.ObservedState() == TaskState.Pending && after.Status.Err.Length > 0)
        {
            return new MoveState(MoveResult.Skipped, MustCancel: true); // The node is no longer suitable.
        }

        DateTimeOffset limit = time.GetStart(after.CreatedAt()).After(startTimeout);
        return limit > time.Now
            ? new MoveState(MoveResult.InProgress, limit)
            : new MoveState(
                MoveResult.Failed,
                Reason: $"the new task {after.Id} did not start within {startTimeout.TotalMinutes:0.#} minutes",
                MustCancel: true
            );
    }
}

/// <summary>The outcome of a move.</summary>
internal enum MoveResult
{
    /// <summary>The new task is starting, or the old task is stopping.</summary>
    InProgress,

    /// <summary>The new task is running and the old task has stopped.</summary>
    Moved,

    /// <summary>The move is no longer possible or useful. The slot keeps its current task.</summary>
    Skipped,

    /// <summary>The new task failed.</summary>
    Failed,
}
