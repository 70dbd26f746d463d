// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// Base class for middleware that wraps every enqueue and attempt, for example to flow the tenant from caller to handler. Register it with
/// <c>AddJobMiddleware</c>. It is resolved from the caller's or the attempt's dependency injection scope.
/// </summary>
public abstract class JobMiddleware
{
    /// <summary>Wraps an enqueue or a call to <c>IJobSchedules.SetAsync</c>. Exceptions propagate to the caller.</summary>
    /// <param name="context">
    /// The enqueue context. Make any changes to its headers and options before calling <paramref name="next"/>.
    /// </param>
    /// <param name="next">The rest of the pipeline, which ends by storing the job.</param>
    /// <param name="cancellationToken">The caller's cancellation token.</param>
    /// <returns>The result of <paramref name="next"/>.</returns>
    /// <remarks>
    /// For a schedule, it runs once, in <c>SetAsync</c>, and every occurrence gets the same headers. It doesn't run for schedules that are
    /// declared with <c>AddSchedule</c>.
    /// </remarks>
    public virtual Task<EnqueueResult> EnqueueAsync(
        EnqueueContext context,
        Func<EnqueueContext, CancellationToken, Task<EnqueueResult>> next,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(next);
        return next(context, cancellationToken);
    }

    /// <summary>Wraps an attempt. Exceptions are treated as if the handler had thrown them.</summary>
    /// <param name="context">The job and its attempt.</param>
    /// <param name="next">
    /// The rest of the pipeline, which ends by creating and invoking the handler. The handler's token is linked to both the token you pass
    /// and the attempt's token. The context you pass must have the same attempt.
    /// </param>
    /// <param name="cancellationToken">The attempt's cancellation token.</param>
    /// <returns>A task whose successful completion marks the job as succeeded.</returns>
    /// <remarks>
    /// To change the job's arguments, pass a new context to <paramref name="next"/>. If this method returns while the handler is running,
    /// the handler is canceled, and keeps its slot and scope until it exits. The middleware still decides the outcome, so throw to fail the
    /// attempt.
    /// </remarks>
    public virtual Task HandleAsync(JobContext context, Func<JobContext, CancellationToken, Task> next, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(next);
        return next(context, cancellationToken);
    }
}
