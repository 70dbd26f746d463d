// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Orchestration.Work;
using Swarm.Store;

namespace Swarm.Orchestration.Jobs;

/// <summary>The next step for a job with a schedule. It depends only on the store and the time.</summary>
/// <param name="StartsNow">Whether a run must start now.</param>
/// <param name="Next">The time of the next decision. Null if there is no planned time.</param>
/// <param name="Waits">Whether a planned run starts as soon as the previous run has ended.</param>
internal readonly record struct SchedulePlan(bool StartsNow, DateTimeOffset? Next, bool Waits = false)
{
    /// <summary>Decides the next step.</summary>
    public static SchedulePlan Of(Service job, JobSchedule schedule, IStoreReader head, DateTimeOffset now)
    {
        DateTimeOffset from = Latest(GetHandled(job, now), now - schedule.Deadline);
        if (schedule.GetNext(from) is not { } planned || planned > now)
        {
            return new SchedulePlan(false, schedule.GetNext(from));
        }

        DateTimeOffset? next = schedule.GetNext(now);
        bool runs = !JobProgress.Of(job, head).HasEnded;
        return schedule.Overlap switch
        {
            JobOverlap.Replace => new SchedulePlan(true, next),
            JobOverlap.Wait => new SchedulePlan(!runs, next, runs),
            _ => new SchedulePlan(!runs && schedule.GetNext(Latest(from, GetEnd(job, head))) <= now, next),
        };
    }

    // The schedule applies from the last change of the job. So a new schedule starts no run for a time in the past.
    private static DateTimeOffset GetHandled(Service job, DateTimeOffset now)
    {
        DateTimeOffset handled = Latest(
            job.JobStatus?.LastExecution.ToTime() ?? DateTimeOffset.UnixEpoch,
            job.Meta?.UpdatedAt.ToTime() ?? DateTimeOffset.UnixEpoch
        );

        // The clock of another manager can be ahead. This must not delay the next run.
        return handled < now ? handled : now;
    }

    // Planned times before the end of the previous run were skipped.
    private static DateTimeOffset GetEnd(Service job, IStoreReader head)
    {
        ulong run = job.GetRun();
        DateTimeOffset end = DateTimeOffset.UnixEpoch;
        foreach (ClusterTask task in head.TasksByService(job.Id))
        {
            end = task.GetRun() == run ? Latest(end, task.StatusAt()) : end;
        }

        return end;
    }

    private static DateTimeOffset Latest(DateTimeOffset a, DateTimeOffset b) => a > b ? a : b;
}
