// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Raft.Internal;

/// <summary>The result of a vote.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum VoteResult : byte
{
    /// <summary>Neither side has a majority yet.</summary>
    Pending,

    /// <summary>A majority is no longer possible.</summary>
    Lost,

    /// <summary>A majority granted its vote.</summary>
    Won,
}
