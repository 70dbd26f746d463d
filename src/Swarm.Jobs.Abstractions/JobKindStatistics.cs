// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>The current backlog and recent throughput of a job kind. Immutable.</summary>
public sealed class JobKindStatistics
{
    /// <summary>Gets the job kind, in lowercase.</summary>
    public required string Kind { get; init; }

    /// <summary>Gets the kind's queue, or an empty string if no host has registered a handler yet.</summary>
    public string Queue { get; init; } = "";

    /// <summary>Gets whether the kind itself is paused.</summary>
    public bool IsPaused { get; init; }

    /// <summary>Gets whether the kind's queue is paused.</summary>
    public bool IsQueuePaused { get; init; }

    /// <summary>Gets the number of waiting jobs, including delayed jobs and pending retries.</summary>
    public long Waiting { get; init; }

    /// <summary>Gets the number of running jobs.</summary>
    public long Running { get; init; }

    /// <summary>Gets the number of failed jobs that have not been retried or deleted.</summary>
    public long Failed { get; init; }

    /// <summary>Gets the time when the oldest waiting job became due, or null if none is due.</summary>
    public DateTimeOffset? OldestDueAt { get; init; }

    /// <summary>Gets the start of the period. It is later than requested if the history has been pruned.</summary>
    public DateTimeOffset PeriodStart { get; init; }

    /// <summary>Gets the number of jobs that succeeded during the period.</summary>
    public long SucceededInPeriod { get; init; }

    /// <summary>Gets the number of jobs that failed permanently during the period.</summary>
    public long FailedInPeriod { get; init; }

    /// <summary>Gets the number of jobs that were canceled during the period.</summary>
    public long CanceledInPeriod { get; init; }

    /// <summary>Gets the mean running time of the period's attempts, or zero if there were none.</summary>
    public TimeSpan MeanDuration { get; init; }
}
