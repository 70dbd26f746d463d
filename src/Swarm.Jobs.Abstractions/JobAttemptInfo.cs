// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>One attempt in a job's history. Immutable.</summary>
public sealed class JobAttemptInfo
{
    /// <summary>Gets the 1-based attempt number, counting interrupted attempts and manual retries.</summary>
    /// <remarks>Gaps in the numbering indicate attempts that are no longer available from the history.</remarks>
    public int Number { get; init; }

    /// <summary>Gets the attempt's outcome.</summary>
    public JobAttemptOutcome Outcome { get; init; }

    /// <summary>Gets the time when the attempt started.</summary>
    public DateTimeOffset StartedAt { get; init; }

    /// <summary>Gets the time when the leader recorded the outcome, or null if the attempt is still running.</summary>
    public DateTimeOffset? EndedAt { get; init; }

    /// <summary>Gets the duration measured by the host, or zero if the attempt is running or was lost.</summary>
    public TimeSpan Duration { get; init; }

    /// <summary>Gets the name of the host that ran the attempt.</summary>
    public string Host { get; init; } = "";

    /// <summary>Gets the error, or null if the attempt did not fail.</summary>
    public JobError? Error { get; init; }

    /// <summary>Gets the exception's stack trace, or null if the history has none.</summary>
    public string? StackTrace { get; init; }

    /// <summary>Gets the W3C trace ID, or null if the attempt was not traced.</summary>
    public string? TraceId { get; init; }
}
