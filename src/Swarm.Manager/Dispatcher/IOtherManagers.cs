// SPDX-License-Identifier: Apache-2.0
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// What the dispatcher must know about the other managers. A manager that only does not respond has not ended. Thread-safe.
/// </summary>
internal interface IOtherManagers
{
    /// <summary>Gets the route to the leader.</summary>
    ILeaderRoutes Leaders { get; }

    /// <summary>Returns the state, with all changes that any manager acknowledged before the call.</summary>
    Task<StoreView> ReadAsync(CancellationToken cancellationToken);

    /// <summary>Checks whether the process of the last other leader has ended.</summary>
    /// <returns>The id of its node if it has ended, otherwise null.</returns>
    Task<string?> FindEndedLeaderAsync();

    /// <summary>Checks whether the process of another manager has ended.</summary>
    Task<bool> HasEndedAsync(string nodeId);

    /// <summary>Checks whether the processes of so many managers have ended that the others have no quorum.</summary>
    Task<bool> HasLostQuorumAsync();
}
