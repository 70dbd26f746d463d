// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// Code that runs around each enqueue and each attempt, for example to carry the tenant from the caller to the handler. Add it with
/// <c>AddJobMiddleware</c>. Dependency injection creates it in the scope of the caller, or of the attempt.
/// </summary>
public abstract class JobMiddleware
{
    /// <summary>Runs around an enqueue, and around <c>IJobSchedules.SetAsync</c>. The caller gets its exceptions.</summary>
    /// <param name="context">The job. Change its headers and options before you call <paramref name="next"/>.</param>
    /// <param name="next">Calls the next middleware, and then stores the job.</param>
    /// <param name="cancellationToken">The token of the caller.</param>
    /// <returns>The result of <paramref name="next"/>.</returns>
    public virtual Task<EnqueueResult> EnqueueAsync(
        EnqueueContext context,
        Func<EnqueueContext, CancellationToken, Task<EnqueueResult>> next,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(next);
        return next(context, cancellationToken);
    }

    /// <summary>Runs around an attempt. Its exceptions count like those of the handler.</summary>
    /// <param name="context">The job and its attempt.</param>
    /// <param name="next">
    /// Calls the next middleware, and then creates and calls the handler. The handler's token is canceled when either the token you pass
    /// or the attempt's token is. The context you pass must have the same attempt.
    /// </param>
    /// <param name="cancellationToken">The token of the attempt.</param>
    /// <returns>A task. If it completes, the job has succeeded.</returns>
    public virtual Task HandleAsync(JobContext context, Func<JobContext, CancellationToken, Task> next, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(next);
        return next(context, cancellationToken);
    }
}
