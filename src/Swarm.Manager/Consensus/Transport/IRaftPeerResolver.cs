// SPDX-License-Identifier: Apache-2.0
using Swarm.Manager.Internal;

namespace Swarm.Manager;

/// <summary>Provides member information to the transport. Implementations must be thread-safe.</summary>
internal interface IRaftPeerResolver
{
    /// <summary>Finds a member by Raft ID.</summary>
    /// <returns>The member, or null if the ID is unknown.</returns>
    RaftPeer? Find(ulong id);

    /// <summary>Returns whether a member has been removed from the group. Removed IDs are never reused.</summary>
    /// <returns>True if the member was removed.</returns>
    bool IsRemoved(ulong id);

    /// <summary>Records which implementation a member runs.</summary>
    /// <param name="id">The member's Raft ID.</param>
    /// <param name="kind">The implementation. Must not be Unknown.</param>
    void SetKind(ulong id, RaftPeerKind kind);

    /// <summary>
    /// Records a peer's claim that this member was removed. The claim is not conclusive, since a disconnected peer that forced a new
    /// cluster considers all other members removed.
    /// </summary>
    /// <param name="by">The peer's Raft ID.</param>
    /// <param name="withNode">True if the node itself was removed from the cluster, which invalidates its certificate.</param>
    void ReportRemoved(ulong by, bool withNode);
}
