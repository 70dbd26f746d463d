// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Grpc;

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

/// <summary>The information about a member that the transport needs.</summary>
/// <param name="Id">The id of the member in the group.</param>
/// <param name="NodeId">The id of the node, as in its certificate.</param>
/// <param name="Address">The address of its remote API: HOST:PORT.</param>
/// <param name="Kind">The software of the member.</param>
internal sealed record RaftPeer(ulong Id, string NodeId, string Address, RaftPeerKind Kind = RaftPeerKind.Unknown)
{
    /// <summary>Gets whether only the node itself says that it is this member. The log of this manager does not have it yet.</summary>
    public bool IsOnlyReported { get; init; }
}

/// <summary>The software of a member.</summary>
internal enum RaftPeerKind
{
    /// <summary>Not known yet. The transport asks the member before it sends the first message.</summary>
    Unknown,

    /// <summary>This software: messages use long streams, and the tick interval can be short.</summary>
    Native,

    /// <summary>SwarmKit: each message is a separate call, and the tick interval is one second.</summary>
    SwarmKit,
}
