// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>
/// Adds jobs to the queues of this application. Each job runs at least once. <see cref="JobQueues"/> finds, awaits and changes jobs. Dependency injection
/// provides both. Thread-safe.
/// </summary>
/// <remarks>
/// It throws an <see cref="ArgumentException"/> for an argument out of its range. It throws a <see cref="Core.SwarmException"/>
/// (Unavailable) if no leader responds for 10 s. The change may then be stored or not: repeat the call with the same id. Before the application
/// has started, the first call starts the node, and calls wait for the cluster.
/// <para>Each method that a later version adds has a default implementation, so your fakes continue to compile.</para>
/// </remarks>
public interface IJobClient
{
    /// <summary>Stores a job, and does not wait until it runs.</summary>
    /// <typeparam name="TJob">The type that selects the queue.</typeparam>
    /// <param name="job">The job. Its JSON can have at most 32 KiB. A derived type needs <c>JsonDerivedType</c>.</param>
    /// <param name="options">The id, the group and the delay. Default: none of them.</param>
    /// <param name="cancellationToken">Ends the wait. The job can still be stored.</param>
    /// <returns>The id of the job, after a quorum has stored it.</returns>
    /// <exception cref="InvalidOperationException">This host has not added the queue.</exception>
    /// <exception cref="Core.SwarmException">ResourceExhausted: the queue is full. NotFound: no host has the handler.</exception>
    Task<EnqueueResult> EnqueueAsync<TJob>(TJob job, EnqueueOptions? options = null, CancellationToken cancellationToken = default);
}
