// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>Handles the requests of a job. Dependency injection creates an object for each attempt, in its own scope.</summary>
/// <typeparam name="TRequest">The type of the requests.</typeparam>
public interface IJobHandler<in TRequest>
{
    /// <summary>Runs one attempt. A request can run more than once, so this method must be idempotent.</summary>
    /// <param name="request">The request.</param>
    /// <param name="attempt">The id of the request and the fencing token. Also receives the result.</param>
    /// <param name="cancellationToken">Cancelled after a timeout, a cancellation, the loss of the lease, or the stop of the host.</param>
    /// <returns>A task. If it completes, the request has succeeded, also after a cancellation. Throw an exception if the work is not done.</returns>
    Task HandleAsync(TRequest request, JobAttempt attempt, CancellationToken cancellationToken);
}
