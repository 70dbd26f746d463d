// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>A snapshot of a schedule. Immutable.</summary>
public sealed class JobScheduleInfo
{
    /// <summary>Gets the schedule id.</summary>
    public required string Id { get; init; }

    /// <summary>Gets the kind of job that it enqueues, in lowercase.</summary>
    public string Kind { get; init; } = "";

    /// <summary>Gets the queue that runs its jobs, in lowercase. Empty until a host with the handler has joined.</summary>
    public string Queue { get; init; } = "";

    /// <summary>Gets the cron expression or interval.</summary>
    public string Cron { get; init; } = "";

    /// <summary>Gets the time zone and other options.</summary>
    public JobScheduleOptions Options { get; init; } = new();

    /// <summary>Gets when the schedule was first set or declared. Updates and restarts do not change it.</summary>
    public DateTimeOffset CreatedAt { get; init; }

    /// <summary>Gets whether it was declared with <c>AddSchedule</c> rather than set at run time.</summary>
    public bool IsDeclared { get; init; }

    /// <summary>Gets whether it is paused.</summary>
    public bool IsPaused { get; init; }

    /// <summary>Gets the next occurrence, which is in the past while it is overdue.</summary>
    /// <value>Null if the schedule never fires again, and possibly for a moment after its expression changes.</value>
    public DateTimeOffset? NextTime { get; init; }

    /// <summary>Gets the most recently started run, whether scheduled or triggered.</summary>
    /// <value>The most recently enqueued run if none has started, or null if none is known.</value>
    public JobScheduleRun? LastRun { get; init; }

    /// <summary>Gets what is wrong, such as a failed or missed occurrence. Null if the schedule is healthy.</summary>
    public string? Problem { get; init; }
}
