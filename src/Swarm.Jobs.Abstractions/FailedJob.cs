// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>A job that failed permanently, as passed to a handler registered with <c>AddJobFailureHandler</c>. Immutable.</summary>
public class FailedJob
{
    /// <summary>Gets the failed job's ID, as in <see cref="EnqueueResult.Id"/>.</summary>
    public required string Id { get; init; }

    /// <summary>Gets the error from the last attempt.</summary>
    public required JobError Error { get; init; }
}

/// <summary>A job that failed permanently, with its arguments. Immutable.</summary>
/// <typeparam name="TJob">The type of the failed job.</typeparam>
public sealed class FailedJob<TJob> : FailedJob
{
    /// <summary>Gets the failed job's arguments.</summary>
    public required TJob Job { get; init; }
}
