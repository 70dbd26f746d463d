// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>A held cluster-wide lock. Dispose it to release the lock. Thread-safe.</summary>
/// <remarks>
/// Disposal never throws, and completes when the release is committed or this host loses its lease. If this object is garbage collected
/// without being disposed, the lock stays held, and the leak is reported in the log and health check.
/// </remarks>
public interface IClusterLock : IAsyncDisposable
{
    /// <summary>Gets the fencing token, which increases with each holder of the lock.</summary>
    long FencingToken { get; }

    /// <summary>
    /// Gets a token that is canceled when work under this lock must stop because the host lost its lease, the host is stopping, or an
    /// operator revoked the lock. With the default lease duration, the work has 1.2 s before another caller can acquire the lock.
    /// </summary>
    CancellationToken Lost { get; }

    /// <summary>
    /// Gets whether the lock is still held. This checks the clock, so it is accurate right after a process pause, even before the token is
    /// canceled. If true, no other host can acquire the lock for a third of the lease duration (2 s by default), unless an operator revokes
    /// it.
    /// </summary>
    bool IsHeld { get; }
}
