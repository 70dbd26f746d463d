// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Manager;

/// <summary>A manager of the cluster and its current status.</summary>
/// <param name="NodeId">The id of the manager's node.</param>
/// <param name="Addr">The address at which other nodes reach the manager, as HOST:PORT.</param>
/// <param name="IsLeader">True if the manager is the leader.</param>
/// <param name="Reachability">
/// Whether the manager is reachable. Unknown if it responds, but cannot vote yet: the cluster cannot rely on it.
/// </param>
/// <param name="RaftId">The Raft id of the manager. 0 without a replicated log.</param>
public sealed record ManagerMember(
    string NodeId,
    string Addr,
    bool IsLeader,
    RaftMemberStatus.Types.Reachability Reachability,
    ulong RaftId = 0
)
{
    /// <summary>True if the manager is still joining. Then it cannot vote, and does not count for the majority.</summary>
    public bool IsLearner { get; init; }

    /// <summary>Creates the status message that the API reports for this manager.</summary>
    public ManagerStatus ToStatus() =>
        new()
        {
            RaftId = RaftId,
            Addr = Addr,
            Leader = IsLeader,
            Reachability = Reachability,
        };
}
