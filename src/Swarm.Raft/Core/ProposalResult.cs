// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The immediate result of a proposal.</summary>
public enum ProposalResult : byte
{
    /// <summary>The entry was appended to this leader's log or forwarded to the leader. It may still be lost.</summary>
    Accepted,

    /// <summary>No leader is known, or this member does not forward proposals. Nothing was proposed.</summary>
    NoLeader,

    /// <summary>A leadership transfer is in progress. Nothing was proposed. Retry once the new leader is known.</summary>
    LeaderTransferring,

    /// <summary>The <see cref="RaftOptions.MaxUncommittedBytes"/> limit has been reached. Nothing was proposed.</summary>
    UncommittedLimitExceeded,

    /// <summary>
    /// An earlier membership change is still pending, or this one is invalid for the current configuration. Nothing was proposed.
    /// </summary>
    ChangeNotAllowed,
}
