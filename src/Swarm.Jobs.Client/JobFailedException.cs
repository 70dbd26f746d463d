// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>
/// Thrown when an awaited job fails its final attempt, or any attempt if the caller is not waiting for retries. The error code is
/// <see cref="SwarmErrorCode.FailedPrecondition"/>.
/// </summary>
/// <param name="message">A single-line error message.</param>
/// <param name="job">The failed job.</param>
#pragma warning disable CA1032 // Meaningless without a job.
public sealed class JobFailedException(string message, JobInfo job) : SwarmException(SwarmErrorCode.FailedPrecondition, message)
#pragma warning restore CA1032
{
    /// <summary>Gets the failed job. See <see cref="JobInfo.Error"/> for the cause.</summary>
    public JobInfo Job { get; } = job;
}
