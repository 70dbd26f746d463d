// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The progress of a batch job's current run.</summary>
/// <param name="HasFinished">Whether the run has no tasks running or left to run.</param>
/// <param name="HasSucceeded">
/// Whether the run has finished with all its work complete. A restored batch job keeps its last run's result.
/// </param>
internal readonly record struct BatchJobProgress(bool HasFinished, bool HasSucceeded)
{
    private const int MaxErrorLength = 1000;

    /// <summary>Checks whether a run has finished. The error is null unless the run failed.</summary>
    public static bool HasRunFinished(Service batchJob, ulong run, IStoreReader state, out string? error)
    {
        error = null;
        bool isCurrent = run == batchJob.GetRun();
        BatchJobProgress progress = Of(batchJob, state);
        if (isCurrent && !progress.HasFinished)
        {
            return false;
        }

        var tasks = new SlotTasks(state.TasksByService(batchJob.Id).Where(t => t.GetRun() == run));
        if ((isCurrent && !progress.HasSucceeded) || !Array.Exists(tasks.All, static t => t.ObservedState() == TaskState.Complete))
        {
            if (!isCurrent)
            {
                error = "stopped by a later run";
            }
            else if (tasks.Newest?.Status?.Err is { Length: > 0 } reported)
            {
                error = reported;
            }
            else
            {
                error = "its task was stopped, or its node was lost";
            }

            error = error.Length > MaxErrorLength ? error[..MaxErrorLength] : error;
        }

        return true;
    }

    /// <summary>Computes the progress from the batch job's tasks.</summary>
    public static BatchJobProgress Of(Service batchJob, IStoreReader state)
    {
        if (!BatchJobRuns.HasStarted(batchJob))
        {
            return new BatchJobProgress(HasFinished: true, HasSucceeded: BatchJobRuns.HasCompletedBeforeBackup(batchJob));
        }

        ulong run = batchJob.GetRun();
        if (HasWorkLeft(batchJob, run, state))
        {
            return default;
        }

        var finished = new HashSet<SlotKey>();
        ulong completed = 0;
        IEnumerable<IGrouping<SlotKey, ClusterTask>> slotsOfRun = state
            .TasksByService(batchJob.Id)
            .Where(t => t.GetRun() == run)
            .GroupBy(t => SlotKey.Of(t, batchJob));
        foreach (IGrouping<SlotKey, ClusterTask> tasks in slotsOfRun)
        {
            var slot = new SlotTasks(tasks, TaskState.Complete);
            if (Array.Exists(slot.All, static t => t.ObservedState() == TaskState.Complete))
            {
                completed++;
                finished.Add(tasks.Key);
            }
            else if (slot.Newest is { } newest && !RestartSupervisor.ShouldRestart(newest, slot))
            {
                finished.Add(tasks.Key);
            }
        }

        bool hasEnded = batchJob.Spec?.ReplicatedJob is { } replicated
            ? (ulong)finished.Count >= replicated.TotalCompletions
            : !state.All<Node>().Any(node => IsMissing(batchJob, node, finished));
        return new BatchJobProgress(
            hasEnded,
            hasEnded && completed >= (batchJob.Spec?.ReplicatedJob?.TotalCompletions ?? (ulong)Math.Max(finished.Count, 1))
        );
    }

    // Called on every task change, so return as early as possible. Slots start in order, which makes the last one the most likely to have
    // work left.
    private static bool HasWorkLeft(Service batchJob, ulong run, IStoreReader state)
    {
        bool IsActive(ClusterTask task) =>
            task.GetRun() == run
            && task.DesiredState <= TaskState.Complete
            && !HasCompleted(task)
            && !SlotKey.Of(task, batchJob).GetTasks(batchJob, state).Any(HasCompleted);
        bool HasCompleted(ClusterTask task) =>
            task.GetRun() == run && task.DesiredState < TaskState.Remove && task.ObservedState() == TaskState.Complete;

        if (batchJob.Spec?.ReplicatedJob is { TotalCompletions: > 0 } replicated)
        {
            ClusterTask[] last = [.. state.TasksBySlot(batchJob.Id, replicated.TotalCompletions - 1).Where(t => t.GetRun() == run)];

            // An update can reduce the slot count mid-run, so account for higher slots too.
            if (last.Length == 0 ? !state.TasksBySlot(batchJob.Id, replicated.TotalCompletions).Any() : last.Any(IsActive))
            {
                return true;
            }
        }

        return state.TasksByService(batchJob.Id).Any(IsActive);
    }

    private static bool IsMissing(Service batchJob, Node node, HashSet<SlotKey> finished) =>
        NodeAvailabilityRules.AcceptsTasks(node)
        && NodeFit.Matches(batchJob.Spec?.Task, node)
        && !finished.Contains(new SlotKey(0, node.Id));
}
