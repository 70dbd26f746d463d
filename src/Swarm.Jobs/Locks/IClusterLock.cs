// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>A lock that this caller holds. Dispose it to release it. Thread-safe.</summary>
/// <remarks>
/// The disposal never throws. It completes when the release is stored, or when this host has lost its lease. If the garbage collector finds
/// this object without a disposal, the lock stays held, and the log and the health check say so.
/// </remarks>
public interface IClusterLock : IAsyncDisposable
{
    /// <summary>Gets the fencing token. Each later holder of this lock has a higher token.</summary>
    long FencingToken { get; }

    /// <summary>
    /// Gets a token that is cancelled when the work under this lock must stop: the host has lost its lease, or stops, or an operator has ended the
    /// lock. With the default lease, the work then has 1.2 s until another caller can get the lock.
    /// </summary>
    CancellationToken Lost { get; }

    /// <summary>
    /// Gets whether this caller still holds the lock. It reads the clock, so it is also right just after a pause of the process, before the token is
    /// cancelled. If it is true, no other host gets the work for a third of the lease (default: 2 s), unless an operator ends it.
    /// </summary>
    bool IsHeld { get; }
}
