// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>A service with a schedule. Its tasks show the state of its runs.</summary>
internal sealed class ScheduledService(Service job, IStoreReader head) : IScheduledJob
{
    public Annotations Labels => job.Spec.Annotations;

    public DateTimeOffset? ChangedAt => job.Meta?.UpdatedAt.ToTime();

    public bool IsRunning => !JobProgress.Of(job, head).HasEnded;

    public bool LacksHost => false;

    public (ulong Number, DateTimeOffset Start)? LastRun =>
        job.JobStatus?.LastExecution.ToTime() is { } start ? (job.GetRun(), start) : null;

    public ulong NextRunNumber => JobRuns.HasStarted(job) ? job.GetRun() + 1 : job.GetRun();

    public DateTimeOffset GetLastEnd(DateTimeOffset now) =>
        head.TasksByService(job.Id)
            .Where(task => task.GetRun() == job.GetRun())
            .Select(static task => task.StatusAt())
            .Where(end => end <= now)
            .DefaultIfEmpty()
            .Max();

    public bool HasEnded(PlannedRun run, out string? error) => JobProgress.HasRunEnded(job, run.Run, head, out error);
}
