// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>The job for which a caller waits has failed in its last attempt, or in one after which the caller gives up. The code is <see cref="SwarmErrorCode.FailedPrecondition"/>.</summary>
/// <param name="message">The message, in one line.</param>
/// <param name="job">The failed job.</param>
#pragma warning disable CA1032 // It has no meaning without its job.
public sealed class JobFailedException(string message, JobInfo job) : SwarmException(SwarmErrorCode.FailedPrecondition, message)
#pragma warning restore CA1032
{
    /// <summary>Gets the failed job. <see cref="JobInfo.Error"/> has the cause.</summary>
    public JobInfo Job { get; } = job;
}
