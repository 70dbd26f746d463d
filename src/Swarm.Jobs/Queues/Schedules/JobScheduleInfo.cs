// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>What the cluster knows about a schedule at one moment. Immutable.</summary>
public sealed class JobScheduleInfo
{
    /// <summary>Gets the id of the schedule.</summary>
    public required string Id { get; init; }

    /// <summary>Gets the name of the queue to which it adds jobs, in lower case.</summary>
    public string Queue { get; init; } = "";

    /// <summary>Gets the cron expression or the interval.</summary>
    public string Cron { get; init; } = "";

    /// <summary>Gets the time zone and the other options.</summary>
    public JobScheduleOptions Options { get; init; } = new();

    /// <summary>Gets whether the code has it, with <c>AddSchedule</c>. It can then not be set or removed at run time.</summary>
    public bool IsDeclared { get; init; }

    /// <summary>Gets whether it is paused.</summary>
    public bool IsPaused { get; init; }

    /// <summary>Gets the next planned time. It is in the past while a time waits. Null just after a change of the rule, or if there is none.</summary>
    public DateTimeOffset? NextTime { get; init; }

    /// <summary>Gets the last planned time that has added a job, among the last entries of its history. Null if there is none.</summary>
    public DateTimeOffset? LastTime { get; init; }

    /// <summary>Gets what is wrong, for example that its last job has failed. Null if all is well.</summary>
    public string? Problem { get; init; }

    internal static JobScheduleInfo Of(JobSchedule schedule)
    {
        var options = new JobScheduleOptions
        {
            TimeZone = schedule.Rule.TimeZone,
            Missed = (MisfirePolicy)schedule.Rule.Missed,
            Overlap = (CronOverlap)schedule.Rule.Overlap,
            Partition = schedule.Job.Partition.Length == 0 ? null : schedule.Job.Partition,
            Priority = (JobPriority)schedule.Job.Priority,
        };
        ScheduleStatus status = schedule.Status;
        return new JobScheduleInfo
        {
            Id = schedule.Id,
            Queue = ClaimIds.GetName(schedule.Work),
            Cron = schedule.Rule.Expression,
            Options = schedule.Rule.MaxMissed == 0 ? options : options with { MaxMissed = (int)schedule.Rule.MaxMissed },
            IsDeclared = schedule.IsDeclared,
            IsPaused = schedule.IsPaused,
            NextTime = status.Rule.Length == 0 ? null : status.Next?.ToDateTimeOffset(),
            LastTime = status.History.LastOrDefault(static run => run.Run > 0)?.Times.First.ToDateTimeOffset(),
            Problem = status.Problem.Length == 0 ? null : status.Problem,
        };
    }
}

/// <summary>Selects schedules. Immutable.</summary>
public sealed record JobScheduleListOptions
{
    /// <summary>Gets the beginning of their ids.</summary>
    /// <value>Default: empty, which means all.</value>
    public string Prefix { get; init; } = "";

    /// <summary>Gets the id after which the list begins. Pass the last id of a list to get the next one.</summary>
    /// <value>Default: null, which means the first.</value>
    public string? After { get; init; }

    /// <summary>Gets the maximum number of schedules.</summary>
    /// <value>Default and maximum: 1,000. At least 1.</value>
    public int Limit { get; init; } = ClaimLimits.MaxBatch;
}
