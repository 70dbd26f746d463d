// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>An immutable description of why a job attempt failed.</summary>
public sealed class JobError
{
    /// <summary>Gets the exception's full type name, or null if there was no exception, such as when the job crashed its process.</summary>
    public string? ExceptionType { get; init; }

    /// <summary>
    /// Gets a human-readable description with the type and message of the exception and its inner exceptions. It is limited to 1,000
    /// characters (8,000 in the attempt history).
    /// </summary>
    public required string Message { get; init; }
}
