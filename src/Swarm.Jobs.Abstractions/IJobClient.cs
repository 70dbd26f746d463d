// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// Adds jobs to the queues of this application. Each job runs at least once. <c>JobQueues</c> finds, awaits and changes jobs. Dependency injection
/// provides both. Thread-safe.
/// </summary>
/// <remarks>
/// It throws an <see cref="ArgumentException"/> for an argument out of its range. It throws a <c>SwarmException</c>
/// (Unavailable) if no leader responds for 10 s. The change may then be stored or not: repeat the call with the same id. Before the application
/// has started, the first call starts the node, and calls wait for the cluster.
/// <para>Each method that a later version adds has a default implementation, so your fakes continue to compile.</para>
/// </remarks>
public interface IJobClient
{
    /// <summary>Stores a job, and does not wait until it runs.</summary>
    /// <typeparam name="TJob">The type that selects the queue.</typeparam>
    /// <param name="job">The job. Its JSON can have at most 256 KiB. A derived type needs <c>JsonDerivedType</c>.</param>
    /// <param name="options">The id, the delay, the partition and more. Default: none of them.</param>
    /// <param name="cancellationToken">Ends the wait. The job can still be stored.</param>
    /// <returns>The id of the job, and whether it was added. A quorum has stored this.</returns>
    /// <exception cref="InvalidOperationException">This host has not added the queue.</exception>
    /// <remarks>
    /// If the cluster rejects the job, the call throws a <c>SwarmException</c>. ResourceExhausted: the queue is full. NotFound: the
    /// <see cref="EnqueueOptions.After"/> job does not exist. FailedPrecondition: that job was canceled, the batch has completed, or the
    /// existing job with this id is in another batch. InvalidArgument: the job would wait for itself.
    /// </remarks>
    Task<EnqueueResult> EnqueueAsync<TJob>(TJob job, EnqueueOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Stores many jobs, in their order. This is much faster than to await each of them. It is not one transaction.</summary>
    /// <typeparam name="TJob">The type that selects the queue.</typeparam>
    /// <param name="options">Gets the options of a job. Default: none.</param>
    /// <param name="cancellationToken">Ends the wait. Jobs can still be stored.</param>
    /// <returns>The result for each job.</returns>
    /// <remarks>It throws the first error of <see cref="EnqueueAsync"/>. Some of the jobs are then stored: give them ids, and repeat the call.</remarks>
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
}

/// <summary>Shorter calls of <see cref="IJobClient"/>.</summary>
public static class JobClientExtensions
{
    /// <summary>Stores a job without options.</summary>
    /// <typeparam name="TJob">The type that selects the queue.</typeparam>
    /// <param name="cancellationToken">Ends the wait. The job can still be stored.</param>
    /// <returns>The result of <see cref="IJobClient.EnqueueAsync"/>.</returns>
    public static Task<EnqueueResult> EnqueueAsync<TJob>(this IJobClient client, TJob job, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client.EnqueueAsync(job, options: null, cancellationToken);
    }
}
