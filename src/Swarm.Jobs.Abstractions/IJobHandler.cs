// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Runs the jobs of one kind. Dependency injection creates an object for each attempt, in its own scope.</summary>
/// <typeparam name="TJob">The type of the jobs. Its members are their arguments.</typeparam>
public interface IJobHandler<in TJob>
{
    /// <summary>Runs one attempt. A job can run more than once, so this method must be idempotent.</summary>
    /// <param name="attempt">The id of the job and the fencing token. Also receives the result.</param>
    /// <param name="cancellationToken">Signals that the attempt must stop. <see cref="JobAttempt.CancellationReason"/> says why.</param>
    /// <returns>A task. If it completes, the job has succeeded, also after a cancellation. Throw an exception if the work is not done.</returns>
    /// <remarks>A <see cref="PermanentJobException"/> prevents retries. A <see cref="JobDeferredException"/> runs the job again, without a failure.</remarks>
    Task HandleAsync(TJob job, JobAttempt attempt, CancellationToken cancellationToken);
}

/// <summary>Runs a recurring job that has no arguments. Dependency injection creates an instance per attempt, in its own scope.</summary>
public interface IJobHandler
{
    /// <summary>Runs one attempt. It must be idempotent, and follows the rules of <see cref="IJobHandler{TJob}.HandleAsync"/>.</summary>
    Task HandleAsync(JobAttempt attempt, CancellationToken cancellationToken);
}
