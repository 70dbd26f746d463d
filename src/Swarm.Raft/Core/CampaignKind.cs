// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The kind of an election.</summary>
internal enum CampaignKind : byte
{
    /// <summary>The member asks whether it could win an election.</summary>
    PreVote,

    /// <summary>A normal election.</summary>
    Vote,

    /// <summary>An election that the leader requested. The voters do not wait for the election timeout.</summary>
    Transfer,
}
