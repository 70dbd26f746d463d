// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Manager;

/// <summary>Describes a cluster manager and its current status.</summary>
/// <param name="NodeId">The manager's node ID.</param>
/// <param name="Addr">The manager's advertised address, as HOST:PORT.</param>
/// <param name="IsLeader">True if the manager is the leader.</param>
/// <param name="Reachability">
/// Whether the manager is reachable. Reported as unknown if it responds but cannot vote yet, since the cluster cannot rely on it.
/// </param>
/// <param name="RaftId">The manager's Raft ID, or 0 if there is no replicated log.</param>
public sealed record ManagerMember(
    string NodeId,
    string Addr,
    bool IsLeader,
    RaftMemberStatus.Types.Reachability Reachability,
    ulong RaftId = 0
)
{
    /// <summary>Gets whether the manager is still joining, in which case it cannot vote and does not count toward quorum.</summary>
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
