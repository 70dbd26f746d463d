// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The immediate result of a proposal.</summary>
public enum ProposalResult : byte
{
    /// <summary>The entry is in the log of this leader, or was forwarded to the leader. It can still be lost.</summary>
    Accepted,

    /// <summary>No leader is known, or this member does not forward proposals. Nothing was proposed.</summary>
    NoLeader,

    /// <summary>A leadership transfer is in progress. Nothing was proposed. Propose again when the new leader is known.</summary>
    LeaderTransferring,

    /// <summary>The limit <see cref="RaftOptions.MaxUncommittedBytes"/> is reached. Nothing was proposed.</summary>
    TooMuchUncommitted,

    /// <summary>An earlier membership change is not applied yet, or this change is not possible now. Nothing was proposed.</summary>
    ChangeNotAllowed,
}
