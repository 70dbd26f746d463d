// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;

namespace Swarm.Manager;

/// <summary>Selects the tasks to prune from a batch job's history.</summary>
internal static class BatchJobHistory
{
    /// <summary>Gets a slot's tasks that exceed the history limit.</summary>
    /// <remarks>
    /// The limit applies to both the number of runs and the number of tasks per slot, including failed attempts. The current run's result
    /// is always kept, or the work would run again.
    /// </remarks>
    /// <param name="slot">The slot's tasks across all runs.</param>
    /// <param name="limit">
    /// The number of runs and tasks to keep, unless the batch job overrides it. A negative value keeps everything.
    /// </param>
    /// <param name="maxAttempts">The restart policy's attempt limit, or 0 if unlimited.</param>
    /// <returns>The tasks to delete, oldest first.</returns>
    public static IReadOnlyList<ClusterTask> FindExcess(Service batchJob, SlotTasks slot, long limit, ulong maxAttempts)
    {
        limit = BatchJobRuns.GetHistory(batchJob.Spec?.Annotations) ?? limit;
        if (limit < 0)
        {
            return [];
        }

        ulong run = batchJob.GetRun();
        ulong runs = (ulong)Math.Max(limit, 1);
        ulong keep = Math.Max(runs, Math.Min(maxAttempts, ulong.MaxValue - 1) + 1);
        ulong count = (ulong)slot.All.Length;
        List<ClusterTask> excess = [];
        foreach (ClusterTask task in slot.All)
        {
            bool isResult = task.GetRun() == run && (task.ObservedState() == TaskState.Complete || task.Id == slot.Newest?.Id);
            bool isOldRun = task.GetRun() < run && run - task.GetRun() >= runs;
            if (!isResult && (isOldRun || count > keep) && ServiceCompletion.HasStopped(task))
            {
                excess.Add(task);
                count--;
            }
        }

        return excess;
    }
}
