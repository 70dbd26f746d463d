// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The managers that share a log, from the view of one of them. Thread-safe.</summary>
internal interface IManagerGroup
{
    /// <summary>True if the cluster can have several managers, so that managers can join and roles can change.</summary>
    bool CanChange { get; }

    /// <summary>Adds and removes managers.</summary>
    IManagerMembership Membership { get; }

    /// <summary>The names of the features that this kind of log adds to the manager.</summary>
    IReadOnlyList<string> Features { get; }

    /// <summary>True if this manager is the leader, or knows the leader.</summary>
    bool HasLeader { get; }

    /// <summary>The time since which this manager knows no leader. Null if there is a leader.</summary>
    DateTimeOffset? NoLeaderSince { get; }

    /// <summary>True until the log fails. After that, this manager must stop.</summary>
    bool IsWorking { get; }

    /// <summary>Sets an action to run if the log fails. It must return immediately.</summary>
    void OnFailure(Action action);

    /// <summary>Called after the log was started.</summary>
    void OnStarted();

    /// <summary>Waits until this manager can vote. A new manager must first receive the log.</summary>
    /// <exception cref="OperationCanceledException">The wait was cancelled.</exception>
    Task WaitForVoteAsync(CancellationToken cancellationToken);

    /// <summary>Checks whether the process of the last other leader has ended. A leader that only does not respond has not ended.</summary>
    /// <returns>The id of its node if it has ended, otherwise null.</returns>
    Task<string?> FindEndedLeaderAsync() => Task.FromResult<string?>(null);

    /// <summary>Checks whether the process of another manager has ended. A manager that only does not respond has not ended.</summary>
    Task<bool> HasEndedAsync(string nodeId) => Task.FromResult(false);

    /// <summary>Checks whether the processes of so many managers have ended that the others cannot elect a leader.</summary>
    Task<bool> HasLostQuorumAsync() => Task.FromResult(false);

    /// <summary>Knows the route to the leader. Null if no other manager can be the leader.</summary>
    ILeaderRoutes? Leaders => null;

    /// <summary>Returns the state for a read. It includes all changes that any manager acknowledged before the call.</summary>
    Task<StoreView> ReadAsync(CancellationToken cancellationToken);

    /// <summary>Prepares the services that only the leader executes. If this manager is not the leader, calls go to the leader.</summary>
    IReadOnlyList<ServerServiceDefinition> ForwardToLeader(SecuredServices services);

    /// <summary>Adds the services that only other managers use.</summary>
    IReadOnlyList<ServerServiceDefinition> ToRemoteServices(IReadOnlyList<ServerServiceDefinition> localServices);
}
