// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Computes the progress of a batch job's current run and describes its recent runs. Has no side effects.</summary>
internal static class BatchJobRunProgress
{
    private const int MaxDescribed = 20;

    /// <summary>Computes the progress of a batch job from its tasks.</summary>
    public static ServiceProgress Of(Service batchJob, IReadOnlyCollection<ClusterTask> tasks)
    {
        ulong run = batchJob.GetRun();
        ulong running = 0;
        ulong completed = 0;
        bool isActive = false;
        ulong slots = 0;
        List<ClusterTask> open = [];
        IEnumerable<IGrouping<(ulong, string), ClusterTask>> slotsOfRun = tasks
            .Where(t => t.GetRun() == run && t.DesiredState < TaskState.Remove)
            .GroupBy(t => SlotOf(batchJob, t));
        foreach (IGrouping<(ulong, string), ClusterTask> slot in slotsOfRun)
        {
            slots++;
            if (slot.Any(static t => t.ObservedState() == TaskState.Complete))
            {
                completed++;
                continue;
            }

            running += slot.Any(static t => t.DesiredState <= TaskState.Complete && t.ObservedState() == TaskState.Running) ? 1UL : 0;
            isActive |= slot.Any(static t => t.DesiredState <= TaskState.Complete);
            open.AddRange(slot);
        }

        ulong desired = batchJob.Spec.ReplicatedJob?.TotalCompletions ?? slots;
        bool isComplete = completed >= desired && (desired > 0 || batchJob.Spec.ReplicatedJob is not null);

        // Even if one task is not restarted, the run's remaining tasks may still start.
        (ServicePhase phase, string reason) = GetPhase(batchJob, open, isComplete, isActive || slots < desired);
        return new ServiceProgress(batchJob.Id, batchJob.Spec.Annotations?.Name ?? "", desired, running, completed, phase, reason)
        {
            IsBatchJob = true,
        };
    }

    /// <summary>Describes the runs whose tasks are still retained, newest first.</summary>
    public static string[] DescribeRuns(Service batchJob, IEnumerable<ClusterTask> tasks) =>
        [
            .. tasks
                .Where(t => t.ServiceId == batchJob.Id && t.DesiredState < TaskState.Remove)
                .GroupBy(static t => t.GetRun())
                .OrderByDescending(static run => run.Key)
                .Take(MaxDescribed)
                .Select(run => Describe(batchJob, run.Key, [.. run])),
        ];

    private static string Describe(Service batchJob, ulong run, ClusterTask[] tasks)
    {
        // The task that decides the result of each slot.
        ClusterTask[] last =
        [
            .. tasks
                .GroupBy(t => SlotOf(batchJob, t))
                .Select(static slot => slot.MaxBy(static t => (t.ObservedState() == TaskState.Complete, TaskTimes.CreatedAt(t)))!),
        ];
        ClusterTask[] open = Array.FindAll(last, static t => t.ObservedState() != TaskState.Complete);
        string error = open.Select(static t => t.Status?.Err ?? "").FirstOrDefault(static e => e.Length > 0) ?? "";
        DateTimeOffset start = tasks.Min(TaskTimes.CreatedAt);
        DateTimeOffset end = last.Max(t => t.Status?.Timestamp.ToTime() ?? start);
        string time = GoDuration.Describe(TimeSpan.FromSeconds(Math.Max(0, Math.Round((end - start).TotalSeconds))));
        string retries = (tasks.Length - last.Length) switch
        {
            0 => "",
            1 => ", with 1 retry",
            var count => $", with {count} retries",
        };
        string result;
        if (run == batchJob.GetRun() && Of(batchJob, tasks).Phase == ServicePhase.Converging)
        {
            result = $"is still in progress{retries}";
        }
        else if (open.Length == 0)
        {
            result = $"completed after {time}{retries}";
        }
        else if (error.Length > 0)
        {
            result = $"failed after {time}{retries}: {error.ReplaceLineEndings(" ").TrimEnd('.')}";
        }
        else
        {
            result = $"was stopped{retries}";
        }

        return string.Create(CultureInfo.InvariantCulture, $"run {run} started at {start:yyyy-MM-dd HH:mm:ss} UTC and {result}");
    }

    private static (ServicePhase Phase, string Reason) GetPhase(Service batchJob, List<ClusterTask> open, bool isComplete, bool isActive)
    {
        if (!BatchJobRuns.HasStarted(batchJob))
        {
            return (ServicePhase.Converged, "the first run has not started");
        }

        if (isComplete)
        {
            return (ServicePhase.Converged, "");
        }

        if (isActive || open.Count == 0)
        {
            bool isMissing = open.Count == 0 && batchJob.Spec.GlobalJob is not null;
            return (ServicePhase.Converging, isMissing ? ServiceFailures.NoTasks : ServiceFailures.OfSlots(batchJob, open));
        }

        string final = ServiceFailures.FindPermanentFailure(batchJob, open);
        return final.Length > 0 ? (ServicePhase.Stopped, final) : (ServicePhase.Converging, ServiceFailures.OfSlots(batchJob, open));
    }

    // Only global jobs are keyed by node. A replicated job's slot can move between nodes.
    private static (ulong Slot, string Node) SlotOf(Service batchJob, ClusterTask task) =>
        (task.Slot, batchJob.Spec.GlobalJob is not null ? task.NodeId : "");
}
