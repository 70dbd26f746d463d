// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>A snapshot of a schedule. Immutable.</summary>
/// <remarks>
/// In terms of Quartz's <c>GetTriggerState</c>, a missing schedule is <c>None</c>, <c>IsPaused</c> is <c>Paused</c>, a running
/// <c>LastRun</c> is <c>Blocked</c> unless overlaps are allowed, no <c>NextTime</c> is <c>Complete</c>, and anything else is <c>Normal</c>.
/// <c>Problem</c> is closest to <c>Error</c>, but a failed run doesn't stop the schedule.
/// </remarks>
public sealed class JobScheduleInfo
{
    /// <summary>Gets the schedule ID.</summary>
    public required string Id { get; init; }

    /// <summary>Gets the kind of job that the schedule enqueues, in lowercase.</summary>
    public string Kind { get; init; } = "";

    /// <summary>Gets the lowercase name of the jobs' queue, or an empty string until a host with the handler has joined.</summary>
    public string Queue { get; init; } = "";

    /// <summary>Gets the cron expression or interval.</summary>
    public string Cron { get; init; } = "";

    /// <summary>Gets the time zone and other options.</summary>
    public JobScheduleOptions Options { get; init; } = new();

    /// <summary>Gets the time when the schedule was first set or declared. Updates and restarts do not change it.</summary>
    public DateTimeOffset CreatedAt { get; init; }

    /// <summary>Gets whether the schedule was declared with <c>AddSchedule</c> rather than set at run time.</summary>
    public bool IsDeclared { get; init; }

    /// <summary>Gets whether the schedule is paused.</summary>
    public bool IsPaused { get; init; }

    /// <summary>Gets the next occurrence, which is in the past while it is overdue.</summary>
    /// <value>The time, or null if the schedule will never fire again. It may also be null briefly after the expression changes.</value>
    public DateTimeOffset? NextTime { get; init; }

    /// <summary>Gets the most recently started run, whether scheduled or triggered.</summary>
    /// <value>If no run has started, the most recently enqueued run, or null if no run is on record.</value>
    public JobScheduleRun? LastRun { get; init; }

    /// <summary>Gets the current problem, such as a failed or missed occurrence, or null if the schedule is healthy.</summary>
    public string? Problem { get; init; }
}
