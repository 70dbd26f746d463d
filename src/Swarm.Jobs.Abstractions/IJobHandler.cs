// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Handles jobs of one kind. Each attempt gets a new instance in its own dependency injection scope.</summary>
/// <typeparam name="TJob">The job type, whose members hold the job's arguments.</typeparam>
public interface IJobHandler<in TJob>
{
    /// <summary>Runs one attempt. A job can run more than once, so this method must be idempotent.</summary>
    /// <param name="attempt">The current attempt, which provides the job ID and fencing token and accepts the result.</param>
    /// <param name="cancellationToken">Signals that the attempt must stop. <see cref="JobAttempt.CancellationReason"/> says why.</param>
    /// <returns>
    /// A task whose successful completion marks the job as succeeded, even after cancellation. Throw if the work is incomplete.
    /// </returns>
    /// <remarks>
    /// Throw <see cref="PermanentJobException"/> to fail without retrying, or <see cref="JobDeferredException"/> to run again later without
    /// recording a failure.
    /// </remarks>
    Task HandleAsync(TJob job, JobAttempt attempt, CancellationToken cancellationToken);
}

/// <summary>
/// Handles a recurring job that has no arguments. Each attempt gets a new instance in its own dependency injection scope.
/// </summary>
public interface IJobHandler
{
    /// <summary>Runs one attempt. It must be idempotent, and follows the rules of <see cref="IJobHandler{TJob}.HandleAsync"/>.</summary>
    Task HandleAsync(JobAttempt attempt, CancellationToken cancellationToken);
}
