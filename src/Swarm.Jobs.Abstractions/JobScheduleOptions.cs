// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Options for a schedule. Immutable.</summary>
public sealed record JobScheduleOptions
{
    /// <summary>Gets the IANA or Windows time zone of the cron expression, such as <c>Europe/Vienna</c>.</summary>
    /// <value>
    /// Default: null, which uses the time zone passed to <c>UseCronDialect</c>, or else UTC. <c>Local</c> is the leader's local time zone, so
    /// all hosts must have the same one.
    /// </value>
    public string? TimeZone { get; init; }

    /// <summary>Gets what happens to occurrences that are missed during an outage.</summary>
    /// <value>Default: <see cref="MisfirePolicy.RunOnce"/>.</value>
    public MisfirePolicy Misfire { get; init; }

    /// <summary>Gets how many of the most recent misfires run with <see cref="MisfirePolicy.RunAll"/>.</summary>
    /// <value>Default: 10. From 1 to 1,000.</value>
    public int MaxMisfires { get; init; } = 10;

    /// <summary>Gets what happens when an occurrence is due before the previous run has finished.</summary>
    /// <value>Default: <see cref="OverlapPolicy.Skip"/>.</value>
    public OverlapPolicy Overlap { get; init; }

    /// <summary>Gets the <see cref="EnqueueOptions.Partition"/> of the schedule's jobs.</summary>
    /// <value>Default: null.</value>
    public string? Partition { get; init; }

    /// <summary>Gets the priority of the schedule's jobs.</summary>
    /// <value>From -1,000 to 1,000; higher priorities start first. Default: null, which uses the kind's <c>JobOptions.Priority</c>.</value>
    public int? Priority { get; init; }
}
