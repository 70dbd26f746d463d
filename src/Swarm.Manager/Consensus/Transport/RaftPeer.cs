// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Manager.Internal;

/// <summary>The information about a member that the transport needs.</summary>
/// <param name="Id">The id of the member in the group.</param>
/// <param name="NodeId">The id of the node, as in its certificate.</param>
/// <param name="Address">The address of its remote API: HOST:PORT.</param>
/// <param name="Kind">The software of the member.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RaftPeer(ulong Id, string NodeId, string Address, RaftPeerKind Kind = RaftPeerKind.Unknown)
{
    /// <summary>Gets whether only the node itself says that it is this member. The log of this manager does not have it yet.</summary>
    internal bool IsOnlyReported { get; init; }
}
