// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>A job that has failed for good. The handler of <c>AddJobFailureHandler</c> gets one for each of them. Immutable.</summary>
/// <typeparam name="TJob">The type of the failed job.</typeparam>
public sealed class FailedJob<TJob>
{
    /// <summary>Gets the failed job.</summary>
    public required TJob Job { get; init; }

    /// <summary>Gets its id.</summary>
    public required string Id { get; init; }

    /// <summary>Gets why its last attempt has failed.</summary>
    public required JobError Error { get; init; }
}
