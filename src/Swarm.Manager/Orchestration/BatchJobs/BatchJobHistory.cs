// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;

namespace Swarm.Manager;

/// <summary>Selects the tasks of a batch job that are no longer needed as history.</summary>
internal static class BatchJobHistory
{
    /// <summary>Gets the old tasks of a slot.</summary>
    /// <remarks>
    /// The history has a number of runs, and the same number of tasks in each slot. Failed attempts also count as tasks. The result of the
    /// current run always stays: without it, the work would be done again.
    /// </remarks>
    /// <param name="slot">The tasks of the slot, of all runs.</param>
    /// <param name="limit">
    /// The number of runs and tasks to keep, if the batch job has no number of its own. A negative number keeps all.
    /// </param>
    /// <param name="maxAttempts">The number of restarts that the restart policy counts. 0 means no limit.</param>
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
