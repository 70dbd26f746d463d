// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>Describes a Raft member to the transport.</summary>
/// <param name="Id">The member's Raft ID.</param>
/// <param name="NodeId">The node ID from the member's certificate.</param>
/// <param name="Address">The member's remote API address, as HOST:PORT.</param>
/// <param name="Kind">The implementation that the member runs.</param>
internal sealed record RaftPeer(ulong Id, string NodeId, string Address, RaftPeerKind Kind = RaftPeerKind.Unknown)
{
    /// <summary>Gets whether the membership is only self-reported and does not yet appear in the local log.</summary>
    internal bool IsOnlyReported { get; init; }
}
