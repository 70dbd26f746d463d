// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The role of a member (paper §5.1, figure 4).</summary>
public enum RaftRole : byte
{
    /// <summary>Responds to leaders and candidates.</summary>
    Follower,

    /// <summary>Asks whether it could win an election (thesis §9.6).</summary>
    PreCandidate,

    /// <summary>Requests votes.</summary>
    Candidate,

    /// <summary>Accepts proposals and replicates them.</summary>
    Leader,
}
