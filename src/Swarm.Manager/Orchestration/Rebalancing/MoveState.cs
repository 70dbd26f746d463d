// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The state of a move. It follows from the two tasks, so a new leader finds the same state.</summary>
/// <param name="Due">The time to check the move again, even if nothing changed. Null means never.</param>
/// <param name="Reason">The reason of a failure. Otherwise empty.</param>
/// <param name="MustCancel">Whether the new task must be removed, because it has not started.</param>
internal readonly record struct MoveState(MoveResult Result, DateTimeOffset? Due = null, string Reason = "", bool MustCancel = false)
{
    public static MoveState Of(TaskMoveInProgress move, IStoreReader head, ControllerTime time, TimeSpan startTimeout)
    {
        ClusterTask? after = head.Get<ClusterTask>(move.NewTaskId);
        if (after is not null && RestartSupervisor.EndedByItself(after))
        {
            string error = after.Status.Err.Length > 0 ? after.Status.Err : $"it became {after.Status.State}";
            return new MoveState(MoveResult.Failed, Reason: $"the new task {after.Id} failed: {error}");
        }

        // An update, a smaller number of replicas or a drained node can end the new task.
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
            // The orchestrator stops the old task in this turn or in the next one.
            return new MoveState(before is { DesiredState: <= TaskState.Running } ? MoveResult.InProgress : MoveResult.Moved);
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
                Reason: $"the new task {after.Id} did not run within {startTimeout.TotalMinutes:0.#} minutes",
                MustCancel: true
            );
    }
}

/// <summary>The results of a move.</summary>
internal enum MoveResult
{
    /// <summary>The new task is starting, or the old task is stopping.</summary>
    InProgress,

    /// <summary>The new task runs, and the old task has stopped.</summary>
    Moved,

    /// <summary>The move is no longer possible or useful. The slot keeps the task that it has.</summary>
    Skipped,

    /// <summary>The new task failed.</summary>
    Failed,
}
