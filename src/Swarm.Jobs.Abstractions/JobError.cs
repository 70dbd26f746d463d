// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Why an attempt of a job has failed. Immutable.</summary>
public sealed class JobError
{
    /// <summary>Gets the full name of the type of the exception. Null if there was none, for example if the job has ended its process.</summary>
    public string? ExceptionType { get; init; }

    /// <summary>Gets the text for people, with at most 1,000 characters (8,000 in an attempt).
    /// It has the types and the messages of an exception and its inner ones.</summary>
    public required string Message { get; init; }
}
