// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>One attempt in a job's history. Immutable.</summary>
public sealed class JobAttemptInfo
{
    /// <summary>Gets the position among all of the job's attempts, from 1, including interrupted attempts and manual retries.</summary>
    /// <remarks>A number that is missing from a job's attempts belongs to one that the history no longer returns.</remarks>
    public int Number { get; init; }

    /// <summary>Gets how the attempt turned out.</summary>
    public JobAttemptOutcome Outcome { get; init; }

    /// <summary>Gets when the attempt started.</summary>
    public DateTimeOffset StartedAt { get; init; }

    /// <summary>Gets when the leader recorded the outcome. Null while the attempt is running.</summary>
    public DateTimeOffset? EndedAt { get; init; }

    /// <summary>Gets the running time that the host measured. Zero if the attempt is running or was lost.</summary>
    public TimeSpan Duration { get; init; }

    /// <summary>Gets the name of the host that ran the attempt.</summary>
    public string Host { get; init; } = "";

    /// <summary>Gets the error, or null if the attempt did not fail.</summary>
    public JobError? Error { get; init; }

    /// <summary>Gets the exception's stack trace, or null if the history has none.</summary>
    public string? StackTrace { get; init; }

    /// <summary>Gets the W3C trace id, or null if the attempt was not traced.</summary>
    public string? TraceId { get; init; }
}
