// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>A job on its way to its handler, as <see cref="JobMiddleware"/> sees it. Immutable.</summary>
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

    /// <summary>Gets the attempt, including the job's id and headers.</summary>
    public JobAttempt Attempt { get; }
}
