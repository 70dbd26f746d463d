// SPDX-License-Identifier: Apache-2.0
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Gives the dispatcher information about the other managers. A manager that is merely unresponsive does not count as exited. Thread-safe.
/// </summary>
internal interface IOtherManagers
{
    /// <summary>Gets the route to the leader.</summary>
    ILeaderRoutes Leaders { get; }

    /// <summary>Returns a view that includes every change acknowledged by any manager before the call.</summary>
    Task<StoreView> ReadAsync(CancellationToken cancellationToken);

    /// <summary>Checks whether the previous leader's process has exited.</summary>
    /// <returns>The previous leader's node ID if it has exited; otherwise, null.</returns>
    Task<string?> FindExitedLeaderAsync();

    /// <summary>Checks whether another manager's process has exited.</summary>
    Task<bool> HasExitedAsync(string nodeId);

    /// <summary>Checks whether enough manager processes have exited to break quorum.</summary>
    Task<bool> HasLostQuorumAsync();
}
