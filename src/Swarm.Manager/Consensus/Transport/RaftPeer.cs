// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Grpc;

/// <summary>The information about a member that the transport needs.</summary>
/// <param name="Id">The id of the member in the group.</param>
/// <param name="NodeId">The id of the node, as in its certificate.</param>
/// <param name="Address">The address of its remote API: HOST:PORT.</param>
/// <param name="Kind">The software of the member.</param>
internal sealed record RaftPeer(ulong Id, string NodeId, string Address, RaftPeerKind Kind = RaftPeerKind.Unknown);
