// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Hosting;

namespace Swarm.Hosting;

/// <summary>The queues of the jobs of this application. Each request runs at least once. Dependency injection provides it. Thread-safe.</summary>
/// <remarks>
/// All methods throw an <see cref="InvalidOperationException"/> if this host has not added the job, and an <see cref="ArgumentException"/> for an
/// argument out of its range. They throw a <see cref="Core.SwarmException"/> (Unavailable) if no leader responds for 10 s. The change may then be
/// stored or not: repeat the call with the same id. Before the application has started, the first call starts the node, and calls
/// wait for the cluster.
/// </remarks>
public interface IJobQueue
{
    /// <summary>Stores a request, and does not wait until it runs.</summary>
    /// <typeparam name="TRequest">The type that selects the job.</typeparam>
    /// <param name="request">The request. Its JSON can have at most 32 KiB. A derived type needs <c>JsonDerivedType</c>.</param>
    /// <param name="options">The id, the group and the delay. Default: none of them.</param>
    /// <param name="cancellationToken">Ends the wait. The change can still be stored.</param>
    /// <returns>The id of the request, after a quorum has stored it.</returns>
    /// <exception cref="Core.SwarmException">ResourceExhausted: the queue is full. NotFound: no host has the handler.</exception>
    Task<string> EnqueueAsync<TRequest>(TRequest request, EnqueueOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Stores a request, and waits for its end.</summary>
    /// <typeparam name="TRequest">The type that selects the job.</typeparam>
    /// <param name="request">The request. Its JSON can have at most 32 KiB. A derived type needs <c>JsonDerivedType</c>.</param>
    /// <param name="options">The id, the group and the delay. Default: none of them.</param>
    /// <param name="cancellationToken">Ends the wait. The request still runs.</param>
    /// <returns>The <see cref="JobAttempt.Result"/>.</returns>
    /// <exception cref="Core.SwarmException">The errors of <see cref="EnqueueAsync"/> and <see cref="WaitAsync"/>.</exception>
    Task<string> RunAsync<TRequest>(TRequest request, EnqueueOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Requests an extra run of a job with a schedule. It starts after the earlier runs have ended.</summary>
    /// <typeparam name="TJob">The class of the job. It also selects this job in the methods that find, cancel or pause.</typeparam>
    /// <param name="cancellationToken">Ends the wait. The change can still be stored.</param>
    /// <returns>The id of the request for <see cref="WaitAsync"/>, after a quorum has stored it.</returns>
    /// <exception cref="Core.SwarmException">The errors of <see cref="EnqueueAsync"/>.</exception>
    Task<string> TriggerAsync<TJob>(CancellationToken cancellationToken = default)
        where TJob : BackgroundService;

    /// <summary>Waits for the end of a request. It needs an <see cref="EnqueueOptions.Id"/>, because other requests are deleted at their end.</summary>
    /// <typeparam name="TRequest">The type that selects the job.</typeparam>
    /// <param name="id">The id of the request.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>The <see cref="JobAttempt.Result"/>.</returns>
    /// <exception cref="Core.SwarmException">FailedPrecondition: the request has failed. Aborted: it was cancelled. NotFound: it does not exist.</exception>
    Task<string> WaitAsync<TRequest>(string id, CancellationToken cancellationToken = default);

    /// <summary>Gets the status of a request.</summary>
    /// <typeparam name="TRequest">The type that selects the job.</typeparam>
    /// <param name="id">The id of the request.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>The status. Null if the request does not exist.</returns>
    Task<JobRequestStatus?> FindAsync<TRequest>(string id, CancellationToken cancellationToken = default);

    /// <summary>Lists the requests in one state.</summary>
    /// <typeparam name="TRequest">The type that selects the job.</typeparam>
    /// <param name="state">The state.</param>
    /// <param name="limit">The maximum number of requests. At least 1. Default: 1,000.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>The requests, in the ordinal order of their ids.</returns>
    Task<IReadOnlyList<JobRequestStatus>> ListAsync<TRequest>(
        JobRequestState state,
        int limit = 1_000,
        CancellationToken cancellationToken = default
    );

    /// <summary>Cancels a waiting request, or the token of a running one. Does nothing for other requests.</summary>
    /// <typeparam name="TRequest">The type that selects the job.</typeparam>
    /// <param name="id">The id of the request.</param>
    /// <param name="cancellationToken">Ends the wait. The change can still be stored.</param>
    /// <returns>Completes when a quorum has stored the change.</returns>
    Task CancelAsync<TRequest>(string id, CancellationToken cancellationToken = default);

    /// <summary>Puts a failed or cancelled request at the end of the queue, with all its retries. Ends the delay of a waiting request.</summary>
    /// <typeparam name="TRequest">The type that selects the job.</typeparam>
    /// <param name="id">The id of the request.</param>
    /// <param name="cancellationToken">Ends the wait. The change can still be stored.</param>
    /// <returns>Completes when a quorum has stored the change.</returns>
    /// <exception cref="Core.SwarmException">NotFound: the request does not exist. FailedPrecondition: it has succeeded, or still runs after its cancellation.</exception>
    Task RetryAsync<TRequest>(string id, CancellationToken cancellationToken = default);

    /// <summary>Deletes a request, if it exists. Its id can then be used again.</summary>
    /// <typeparam name="TRequest">The type that selects the job.</typeparam>
    /// <param name="id">The id of the request.</param>
    /// <param name="cancellationToken">Ends the wait. The change can still be stored.</param>
    /// <returns>Completes when a quorum has stored the change.</returns>
    /// <exception cref="Core.SwarmException">FailedPrecondition: the request is running.</exception>
    Task DeleteAsync<TRequest>(string id, CancellationToken cancellationToken = default);

    /// <summary>Deletes all failed requests of a job.</summary>
    /// <typeparam name="TRequest">The type that selects the job.</typeparam>
    /// <param name="cancellationToken">Ends the wait. Some requests can already be deleted.</param>
    /// <returns>The number of requests that were failed at the time of the call. One that is retried meanwhile stays.</returns>
    Task<int> DeleteFailedAsync<TRequest>(CancellationToken cancellationToken = default);

    /// <summary>Pauses a job on all hosts. Running requests continue, and new requests wait.</summary>
    /// <typeparam name="TRequest">The type that selects the job.</typeparam>
    /// <param name="cancellationToken">Ends the wait. The change can still be stored.</param>
    /// <returns>Completes when a quorum has stored the change.</returns>
    Task PauseAsync<TRequest>(CancellationToken cancellationToken = default);

    /// <summary>Ends the pause of a job.</summary>
    /// <typeparam name="TRequest">The type that selects the job.</typeparam>
    /// <param name="cancellationToken">Ends the wait. The change can still be stored.</param>
    /// <returns>Completes when a quorum has stored the change.</returns>
    Task ResumeAsync<TRequest>(CancellationToken cancellationToken = default);
}
