// SPDX-License-Identifier: Apache-2.0
using Swarm.Manager.Internal;

namespace Swarm.Manager;

/// <summary>Gives the transport information about the members. Implementations must be thread-safe.</summary>
internal interface IRaftPeerResolver
{
    /// <summary>Finds a current member, or a member that was removed recently.</summary>
    /// <returns>The member; null if there is none with this id.</returns>
    RaftPeer? Find(ulong id);

    /// <summary>Returns whether a member was removed from the group. Its id is never used again.</summary>
    /// <returns>True if the member was removed.</returns>
    bool IsRemoved(ulong id);

    /// <summary>Reports the software that a member uses.</summary>
    /// <param name="id">The id of the member.</param>
    /// <param name="kind">The software; never Unknown.</param>
    void SetKind(ulong id, RaftPeerKind kind);

    /// <summary>
    /// Reports that another member says that this member was removed from the group. This is not certain: a disconnected member that formed
    /// its own group says this about all others.
    /// </summary>
    /// <param name="by">The id of the other member.</param>
    /// <param name="withNode">True if the complete node was removed from the cluster, so that its certificate is no longer valid.</param>
    void ReportRemoved(ulong by, bool withNode);
}
