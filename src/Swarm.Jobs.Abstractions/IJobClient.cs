// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// Enqueues jobs, each of which runs at least once. Use <see cref="IJobManager"/> to find and change them. Both are available from
/// dependency injection. Thread-safe.
/// </summary>
/// <remarks>
/// Methods throw <see cref="ArgumentException"/> for out-of-range arguments, and <c>SwarmException</c> (Unavailable) if no leader responds
/// within 10 seconds. In the latter case the change may still have been committed, so retry with the same unique key. If the application
/// hasn't started yet, the first call starts the node, and calls wait for the cluster.
/// <para>Methods added in later versions will have default implementations, so existing fakes will still compile.</para>
/// </remarks>
public interface IJobClient
{
    /// <summary>Enqueues a job without waiting for it to run.</summary>
    /// <typeparam name="TJob">The job type, which determines the job kind.</typeparam>
    /// <param name="job">The job, which must serialize to at most 256 KiB of JSON. Derived types require <c>JsonDerivedType</c>.</param>
    /// <param name="options">Optional settings such as a unique key, delay or partition.</param>
    /// <param name="cancellationToken">Cancels the call. The job may still be enqueued.</param>
    /// <returns>The job ID and outcome, once committed by a quorum.</returns>
    /// <exception cref="InvalidOperationException">The job type is not registered.</exception>
    /// <remarks>
    /// If the cluster rejects the job, the call throws a <c>SwarmException</c>. ResourceExhausted: the job kind is full. NotFound: the
    /// <see cref="EnqueueOptions.After"/> job does not exist. FailedPrecondition: that job was canceled, the batch has completed, or the
    /// existing job with this ID is in another batch. InvalidArgument: the job would wait for itself.
    /// </remarks>
    Task<EnqueueResult> EnqueueAsync<TJob>(TJob job, EnqueueOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Enqueues multiple jobs in order. This is much faster than awaiting each one, but is not atomic.</summary>
    /// <typeparam name="TJob">The job type, which determines the job kind.</typeparam>
    /// <param name="options">An optional function that returns the options for each job.</param>
    /// <param name="cancellationToken">Cancels the call. Jobs may still be enqueued.</param>
    /// <returns>The result for each job.</returns>
    /// <remarks>
    /// An invalid job stops the call with an <see cref="ArgumentException"/> that gives its index, and only the jobs before it are enqueued.
    /// After any other error (see <see cref="EnqueueAsync"/>), later jobs may be enqueued too, so use unique keys to make retries safe.
    /// </remarks>
    async Task<IReadOnlyList<EnqueueResult>> EnqueueManyAsync<TJob>(
        IEnumerable<TJob> jobs,
        Func<TJob, EnqueueOptions?>? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(jobs);
        var results = new List<EnqueueResult>();
        foreach (TJob job in jobs)
        {
            results.Add(await EnqueueAsync(job, options?.Invoke(job), cancellationToken));
        }

        return results;
    }

    /// <summary>Enqueues a job, and waits until it completes, including any retries. Canceling the call does not cancel the job.</summary>
    /// <typeparam name="TJob">The job type, which determines the job kind.</typeparam>
    /// <returns>The handler's result.</returns>
    /// <remarks>
    /// In addition to the errors of <see cref="EnqueueAsync"/>, it throws a <c>JobFailedException</c> if the job fails, and a
    /// <c>SwarmException</c> if the job is canceled (Aborted) or deleted (NotFound). A handler that waits keeps its slot in its queue, so
    /// put the awaited job in another queue.
    /// </remarks>
    /// <exception cref="NotSupportedException">This client cannot wait, for example because it writes to an outbox.</exception>
    Task<JobResult> EnqueueAndWaitAsync<TJob>(TJob job, EnqueueOptions? options = null, CancellationToken cancellationToken = default) =>
        EnqueueAndWaitAsync(job, options, JobWaitUntil.Completed, cancellationToken);

    /// <summary>Enqueues a job, and waits for as long as <paramref name="until"/> specifies.</summary>
    /// <inheritdoc cref="EnqueueAndWaitAsync{TJob}(TJob, EnqueueOptions, CancellationToken)"/>
    Task<JobResult> EnqueueAndWaitAsync<TJob>(
        TJob job,
        EnqueueOptions? options,
        JobWaitUntil until,
        CancellationToken cancellationToken = default
    ) => throw new NotSupportedException($"{GetType().Name} cannot wait for jobs. Use EnqueueAsync, or implement EnqueueAndWaitAsync.");
}

/// <summary>Convenience overloads for <see cref="IJobClient"/>.</summary>
public static class JobClientExtensions
{
    /// <summary>Enqueues a job with the default options.</summary>
    /// <typeparam name="TJob">The job type, which determines the job kind.</typeparam>
    /// <param name="cancellationToken">Cancels the call. The job may still be enqueued.</param>
    /// <returns>The result of <see cref="IJobClient.EnqueueAsync"/>.</returns>
    public static Task<EnqueueResult> EnqueueAsync<TJob>(this IJobClient client, TJob job, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client.EnqueueAsync(job, options: null, cancellationToken);
    }
}
