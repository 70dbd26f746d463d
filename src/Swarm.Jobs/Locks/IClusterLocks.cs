// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// The locks of the cluster. A lock has one holder, and its waiters get it in the order of their calls. It is not reentrant. Dependency injection
/// provides this interface after <c>AddLocks</c>. Thread-safe.
/// </summary>
public interface IClusterLocks
{
    /// <summary>Waits until this caller holds a lock.</summary>
    /// <param name="name">The name of the lock: a case-sensitive text of 1 to 256 characters, without control characters.</param>
    /// <param name="cancellationToken">Ends the wait, and leaves no lock behind.</param>
    /// <exception cref="ArgumentException">An argument is out of its range.</exception>
    /// <exception cref="Core.SwarmException">Unavailable: no leader has responded for 10 s. ResourceExhausted: 100,000 callers hold or want locks.</exception>
    Task<IClusterLock> AcquireAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>Waits for a lock, for a limited time.</summary>
    /// <param name="name">The name of the lock: a case-sensitive text of 1 to 256 characters, without control characters.</param>
    /// <param name="timeout">
    /// The time to wait for other holders, at most 30 days. It starts when the leader has stored the request. Default: 0, so the lock must be free.
    /// </param>
    /// <param name="cancellationToken">Ends the wait, and leaves no lock behind.</param>
    /// <returns>The lock. Null if another caller still holds it.</returns>
    /// <exception cref="ArgumentException">An argument is out of its range.</exception>
    /// <exception cref="Core.SwarmException">Unavailable: no leader has responded for 10 s. ResourceExhausted: 100,000 callers hold or want locks.</exception>
    Task<IClusterLock?> TryAcquireAsync(string name, TimeSpan timeout = default, CancellationToken cancellationToken = default);
}
