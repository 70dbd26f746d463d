// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>A snapshot of a job that a schedule enqueued. Immutable.</summary>
public sealed class JobScheduleRun
{
    /// <summary>Gets the job id, for use with <see cref="IJobManager"/>.</summary>
    public required string JobId { get; init; }

    /// <summary>Gets the job's state.</summary>
    public JobState State { get; init; }

    /// <summary>Gets whether the run was triggered manually.</summary>
    public bool IsTriggered { get; init; }

    /// <summary>Gets the run's scheduled time, or null if it was triggered manually.</summary>
    public DateTimeOffset? ScheduledAt { get; init; }

    /// <summary>Gets the time when the job was enqueued.</summary>
    public DateTimeOffset EnqueuedAt { get; init; }

    /// <summary>Gets the time when its latest attempt started, or null if none has.</summary>
    public DateTimeOffset? StartedAt { get; init; }

    /// <summary>Gets the time when the job succeeded, failed or was canceled, or null while it is waiting or running.</summary>
    public DateTimeOffset? CompletedAt { get; init; }

    /// <summary>Gets the latest error, truncated to 200 characters, or null if there is none or the job succeeded.</summary>
    public JobError? Error { get; init; }
}
