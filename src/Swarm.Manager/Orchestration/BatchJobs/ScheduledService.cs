// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>A service with a schedule. Its tasks show the state of its runs.</summary>
internal sealed class ScheduledService(Service batchJob, IStoreReader head) : ICronTarget
{
    public string Rule => BatchJobSchedule.Describe(batchJob.Spec);

    public bool IsPaused => BatchJobSchedule.IsPaused(batchJob.Spec.Annotations);

    public DateTimeOffset? ChangedAt => batchJob.Meta?.UpdatedAt.ToTime();

    public bool IsRunning => !BatchJobProgress.Of(batchJob, head).HasEnded;

    public bool LacksHost => false;

    public (ulong Number, DateTimeOffset Start)? LastRun =>
        batchJob.JobStatus?.LastExecution.ToTime() is { } start ? (batchJob.GetRun(), start) : null;

    public ulong NextRunNumber => BatchJobRuns.HasStarted(batchJob) ? batchJob.GetRun() + 1 : batchJob.GetRun();

    public bool TryReadRule(TimeZoneInfo? zone, [NotNullWhen(true)] out CronRule? rule, [NotNullWhen(false)] out string? error) =>
        BatchJobSchedule.TryRead(batchJob.Spec.Annotations, out rule, out error, zone);

    public RunPolicy GetPolicy(CronRule rule) => new(rule.Overlap, rule.Deadline);

    public DateTimeOffset GetLastEnd(DateTimeOffset now) =>
        head.TasksByService(batchJob.Id)
            .Where(task => task.GetRun() == batchJob.GetRun())
            .Select(static task => task.StatusAt())
            .Where(end => end <= now)
            .DefaultIfEmpty()
            .Max();

    public bool HasEnded(PlannedRun run, out string? error) => BatchJobProgress.HasRunEnded(batchJob, run.Run, head, out error);
}
