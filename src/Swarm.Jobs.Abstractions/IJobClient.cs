// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// Enqueues jobs, each of which runs at least once. Use <see cref="IJobManager"/> to find and change them. Both are available from
/// dependency injection. Thread-safe.
/// </summary>
/// <remarks>
/// It throws an <see cref="ArgumentException"/> for an argument out of its range. It throws a <c>SwarmException</c>
/// (Unavailable) if no leader responds for 10 s. The change may then be stored or not: retry with the same unique key. Before the application
/// has started, the first call starts the node, and calls wait for the cluster.
/// <para>Each method that a later version adds has a default implementation, so your fakes continue to compile.</para>
/// </remarks>
public interface IJobClient
{
    /// <summary>Stores a job, and does not wait until it runs.</summary>
    /// <typeparam name="TJob">The type that selects the job kind.</typeparam>
    /// <param name="job">The job. Its JSON can have at most 256 KiB. A derived type needs <c>JsonDerivedType</c>.</param>
    /// <param name="options">The unique key, the delay, the partition and more. Default: none of them.</param>
    /// <param name="cancellationToken">Ends the wait. The job can still be stored.</param>
    /// <returns>The id of the job, and whether it was added. A quorum has stored this.</returns>
    /// <exception cref="InvalidOperationException">The job type is not registered.</exception>
    /// <remarks>
    /// If the cluster rejects the job, the call throws a <c>SwarmException</c>. ResourceExhausted: the job kind is full. NotFound: the
    /// <see cref="EnqueueOptions.After"/> job does not exist. FailedPrecondition: that job was canceled, the batch has completed, or the
    /// existing job with this id is in another batch. InvalidArgument: the job would wait for itself.
    /// </remarks>
    Task<EnqueueResult> EnqueueAsync<TJob>(TJob job, EnqueueOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Stores many jobs, in their order. This is much faster than to await each of them. It is not one transaction.</summary>
    /// <typeparam name="TJob">The type that selects the job kind.</typeparam>
    /// <param name="options">Gets the options of a job. Default: none.</param>
    /// <param name="cancellationToken">Ends the wait. Jobs can still be stored.</param>
    /// <returns>The result for each job.</returns>
    /// <remarks>It throws the first error of <see cref="EnqueueAsync"/>. Some of the jobs are then stored: give them unique keys, and retry.</remarks>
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
    /// <typeparam name="TJob">The type that selects the job kind.</typeparam>
    /// <returns>The handler's result.</returns>
    /// <remarks>
    /// In addition to the errors of <see cref="EnqueueAsync"/>, it throws a <c>JobFailedException</c> if the job fails, and a
    /// <c>SwarmException</c> if the job is canceled (Aborted) or deleted (NotFound). A handler that waits keeps its slot in its queue, so
    /// put the awaited job in another queue.
    /// </remarks>
    /// <exception cref="NotSupportedException">This client cannot wait, for example because it writes to an outbox.</exception>
    Task<JobResult> EnqueueAndWaitAsync<TJob>(TJob job, EnqueueOptions? options = null, CancellationToken cancellationToken = default) =>
        EnqueueAndWaitAsync(job, options, JobWaitUntil.End, cancellationToken);

    /// <summary>Enqueues a job, and waits for as long as <paramref name="until"/> specifies.</summary>
    /// <inheritdoc cref="EnqueueAndWaitAsync{TJob}(TJob, EnqueueOptions, CancellationToken)"/>
    Task<JobResult> EnqueueAndWaitAsync<TJob>(
        TJob job,
        EnqueueOptions? options,
        JobWaitUntil until,
        CancellationToken cancellationToken = default
    ) => throw new NotSupportedException($"{GetType().Name} cannot wait for jobs. Use EnqueueAsync, or implement EnqueueAndWaitAsync.");
}

/// <summary>Shorter calls of <see cref="IJobClient"/>.</summary>
public static class JobClientExtensions
{
    /// <summary>Stores a job without options.</summary>
    /// <typeparam name="TJob">The type that selects the job kind.</typeparam>
    /// <param name="cancellationToken">Ends the wait. The job can still be stored.</param>
    /// <returns>The result of <see cref="IJobClient.EnqueueAsync"/>.</returns>
    public static Task<EnqueueResult> EnqueueAsync<TJob>(this IJobClient client, TJob job, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client.EnqueueAsync(job, options: null, cancellationToken);
    }
}
