// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The result of a vote.</summary>
internal enum VoteResult : byte
{
    /// <summary>Neither side has a majority yet.</summary>
    Pending,

    /// <summary>A majority is no longer possible.</summary>
    Lost,

    /// <summary>A majority granted its vote.</summary>
    Won,
}
