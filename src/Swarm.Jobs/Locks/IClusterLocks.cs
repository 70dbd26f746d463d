// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// Provides exclusive, non-reentrant, cluster-wide locks that are granted in request order. Call <c>AddLocks</c> to register this service.
/// Thread-safe.
/// </summary>
public interface IClusterLocks
{
    /// <summary>Acquires a lock, waiting until it is available.</summary>
    /// <param name="name">The case-sensitive lock name: 1 to 256 characters, with no control characters.</param>
    /// <param name="cancellationToken">Cancels the wait without leaving the lock held.</param>
    /// <exception cref="ArgumentException">The name is invalid.</exception>
    /// <exception cref="Core.SwarmException">
    /// Unavailable: no leader responded within 10 s. ResourceExhausted: the cluster has reached its limit of at most 100,000 lock holders
    /// and waiters.
    /// </exception>
    /// <remarks>
    /// A waiter whose host loses its lease moves to the back of the queue. Canceling the wait doesn't leak the lock. A lock that is never
    /// disposed stays held, and is reported in the log and the health check once it is garbage collected.
    /// </remarks>
    Task<IClusterLock> AcquireAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>Tries to acquire a lock within a timeout.</summary>
    /// <param name="name">The case-sensitive lock name: 1 to 256 characters, with no control characters.</param>
    /// <param name="timeout">
    /// How long to wait, up to 30 days, measured from when the leader stores the request. The default of zero succeeds only if the lock is
    /// free.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait without leaving the lock held.</param>
    /// <returns>The lock, or null if another caller still holds it.</returns>
    /// <exception cref="ArgumentException">The name is invalid or the timeout is out of range.</exception>
    /// <exception cref="Core.SwarmException">
    /// Unavailable: no leader responded within 10 s. ResourceExhausted: the cluster has reached its limit of at most 100,000 lock holders
    /// and waiters.
    /// </exception>
    Task<IClusterLock?> TryAcquireAsync(string name, TimeSpan timeout = default, CancellationToken cancellationToken = default);
}
