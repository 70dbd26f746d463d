// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Manager.Internal;

/// <summary>Adds managers to the cluster and removes them. Works only on the leader. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IManagerMembership
{
    /// <summary>
    /// Adds the manager of a node to the Raft group, or changes its address. The manager must respond at the address. A repeated call
    /// returns the same member and changes nothing. The new member counts for the majority after it has received the log.
    /// </summary>
    /// <param name="nodeId">The node id in the caller's certificate.</param>
    /// <param name="address">The address of the manager's remote API, as HOST:PORT.</param>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.NotLeader"/>: call the leader instead.
    /// <see cref="SwarmErrorCode.FailedPrecondition"/>: the desired role of the node is not manager, or the manager does not respond at the
    /// address. <see cref="SwarmErrorCode.DeadlineExceeded"/>: the manager did not respond at the address in time. It can be busy, so call
    /// again. <see cref="SwarmErrorCode.OutcomeUnknown"/>: this manager lost the leadership during the call. Call again.
    /// <see cref="SwarmErrorCode.Unavailable"/>: the Raft node of this manager has stopped.</exception>
    Task<RaftMember> AddAsync(string nodeId, string address);

    /// <summary>
    /// Removes a member permanently. If the member is the leader, it transfers the leadership first. Then call the new leader.
    /// </summary>
    /// <param name="id">The Raft id of the member. If no such member exists, the call succeeds.</param>
    /// <param name="force">True to remove the member even if too few of the remaining members are reachable. Then the cluster has no leader
    /// until enough of them are reachable again.</param>
    /// <returns>Completes when the member is removed.</returns>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.NotLeader"/>: call the leader instead. This also happens after a transfer
    /// of leadership. <see cref="SwarmErrorCode.FailedPrecondition"/>: the member is the last one, or too few of the remaining members are
    /// reachable.</exception>
    Task RemoveAsync(ulong id, bool force = false);

    /// <summary>
    /// Transfers leadership to the reachable voter with the most up-to-date log, unless that voter stops or is demoted. Before the transfer,
    /// this manager stops accepting commands and waits until the entries in flight are committed. If the transfer takes longer than two election timeouts, this manager stops
    /// leading, and the members elect a new leader.
    /// </summary>
    /// <returns>Completes when this manager is no longer the leader. True if the transfer succeeded in time. False if no other voter is
    /// reachable, or if this manager was not the leader.</returns>
    Task<bool> TransferLeadershipAsync();
}
