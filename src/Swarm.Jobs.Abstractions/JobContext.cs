// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>The immutable context passed to <see cref="JobMiddleware"/> when a job runs.</summary>
public sealed class JobContext
{
    /// <summary>Creates a context for a unit test, or to pass different arguments to the handler.</summary>
    public JobContext(object job, JobAttempt attempt)
    {
        ArgumentNullException.ThrowIfNull(job);
        ArgumentNullException.ThrowIfNull(attempt);
        Job = job;
        Attempt = attempt;
    }

    /// <summary>Gets the job's arguments. For an <see cref="IJobHandler"/>, this is a placeholder object.</summary>
    public object Job { get; }

    /// <summary>Gets the attempt, including the job's ID and headers.</summary>
    public JobAttempt Attempt { get; }
}
