// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>A snapshot of a job. Immutable.</summary>
public sealed class JobInfo
{
    /// <summary>Gets the job ID, such as <c>sendmail:order-7</c>.</summary>
    public required string Id { get; init; }

    /// <summary>Gets the key part of the ID, which is generated if the job was enqueued without a unique key.</summary>
    public string UniqueKey { get; init; } = "";

    /// <summary>Gets the job kind, in lowercase.</summary>
    public string Kind { get; init; } = "";

    /// <summary>Gets the kind's current queue, or an empty string if no host has registered a handler yet.</summary>
    public string Queue { get; init; } = "";

    /// <summary>Gets the job's state.</summary>
    public JobState State { get; init; }

    /// <summary>Gets whether the job exists only in the history and can no longer be changed.</summary>
    public bool IsArchived { get; init; }

    /// <summary>Gets the reason the job is waiting.</summary>
    public JobWaitReason WaitReason { get; init; }

    /// <summary>Gets the time when the job was enqueued.</summary>
    public DateTimeOffset AddedAt { get; init; }

    /// <summary>Gets the time when the current or last attempt started, or null if there has been none.</summary>
    public DateTimeOffset? StartedAt { get; init; }

    /// <summary>Gets the time when the job succeeded, failed permanently or was canceled, or null if it is waiting or running.</summary>
    public DateTimeOffset? EndedAt { get; init; }

    /// <summary>Gets the host name of the current or last attempt, or null if there has been none.</summary>
    public string? Host { get; init; }

    /// <summary>Gets the number of failed attempts.</summary>
    public int Failures { get; init; }

    /// <summary>Gets the last attempt's error, or null if no attempt has failed or the job has succeeded.</summary>
    public JobError? Error { get; init; }

    /// <summary>Gets the running attempt's progress, or null if it has reported none since the last leader election.</summary>
    public JobProgress? Progress { get; init; }

    /// <summary>
    /// Gets the job's arguments as JSON. The value is null in list results, if the caller lacks permission, or if the arguments were not
    /// retained.
    /// </summary>
    public string? ArgumentsJson { get; init; }

    /// <summary>Gets the handler's result, if it set one. It is omitted in the same cases as <see cref="ArgumentsJson"/>.</summary>
    public JobResult? Result { get; init; }
}
