// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Plans a scheduled service's runs, deriving their state from its tasks.</summary>
internal sealed class ScheduledService(Service batchJob, IStoreReader head) : CronPlanner
{
    protected override string Rule => BatchJobSchedule.Describe(batchJob.Spec);

    protected override bool IsPaused => BatchJobSchedule.IsPaused(batchJob.Spec.Annotations);

    protected override DateTimeOffset? ChangedAt => batchJob.Meta?.UpdatedAt.ToTime();

    protected override bool IsRunning => !BatchJobProgress.Of(batchJob, head).HasFinished;

    private protected override (ulong Number, DateTimeOffset Start)? LastRun =>
        batchJob.JobStatus?.LastExecution.ToTime() is { } start ? (batchJob.GetRun(), start) : null;

    protected override ulong NextRunNumber => BatchJobRuns.HasStarted(batchJob) ? batchJob.GetRun() + 1 : batchJob.GetRun();

    protected override bool TryReadRule(
        TimeZoneInfo? zone,
        [NotNullWhen(true)] out CronSchedule? rule,
        [NotNullWhen(false)] out string? problem
    ) => BatchJobSchedule.TryRead(batchJob.Spec.Annotations, out rule, out problem, zone);

    private protected override DateTimeOffset GetLastFinishTime(DateTimeOffset now) =>
        head.TasksByService(batchJob.Id)
            .Where(task => task.GetRun() == batchJob.GetRun())
            .Select(static task => task.StatusAt())
            .Where(end => end <= now)
            .DefaultIfEmpty()
            .Max();

    protected override bool HasFinished(ScheduleOccurrence run, out string? failure) =>
        BatchJobProgress.HasRunFinished(batchJob, run.Run, head, out failure);
}
