// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Manager.Internal;

/// <summary>Adds and removes managers. Operations succeed only on the leader. Implementations are thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IManagerMembership
{
    /// <summary>
    /// Adds a node's manager to the Raft group or updates its address. The manager must be reachable at that address. The call is
    /// idempotent. A new member counts toward quorum once it has caught up with the log.
    /// </summary>
    /// <param name="nodeId">The node ID from the caller's certificate.</param>
    /// <param name="address">The address of the manager's remote API, as HOST:PORT.</param>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.NotLeader"/>: call the leader instead. <see cref="SwarmErrorCode.FailedPrecondition"/>: the node's desired
    /// role is not manager, or it is unreachable at the address. <see cref="SwarmErrorCode.DeadlineExceeded"/>: the joining manager timed
    /// out and may be busy; retry. <see cref="SwarmErrorCode.OutcomeUnknown"/>: leadership was lost during the call; retry.
    /// <see cref="SwarmErrorCode.Unavailable"/>: the local Raft node has stopped.
    /// </exception>
    Task<RaftMember> AddAsync(string nodeId, string address);

    /// <summary>
    /// Permanently removes a member. If the member is the leader, it transfers leadership and the call must be retried on the new leader.
    /// </summary>
    /// <param name="id">The member's Raft ID. Unknown IDs are ignored.</param>
    /// <param name="force">
    /// True to remove the member even if doing so breaks quorum, leaving the cluster without a leader until enough members are reachable
    /// again.
    /// </param>
    /// <returns>A task that completes when the member has been removed.</returns>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.NotLeader"/>: this manager is not the leader or has just transferred leadership.
    /// <see cref="SwarmErrorCode.FailedPrecondition"/>: this is the last member, or removing it would break quorum.
    /// </exception>
    Task RemoveAsync(ulong id, bool force = false);

    /// <summary>
    /// Transfers leadership to the most up-to-date reachable voter that is not stopping or being demoted. This manager first stops
    /// accepting commands and waits for in-flight entries to commit. If the transfer takes more than two election timeouts, it steps down
    /// and a normal election follows.
    /// </summary>
    /// <returns>
    /// True once leadership has been handed over; false if the transfer timed out, no eligible voter is reachable or leadership was lost in
    /// the meantime.
    /// </returns>
    Task<bool> TransferLeadershipAsync();
}
