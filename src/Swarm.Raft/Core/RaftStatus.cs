// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Raft;

/// <summary>An immutable, point-in-time view of a member's status.</summary>
public sealed record RaftStatus
{
    /// <summary>Gets the id of the member.</summary>
    public ulong Id { get; internal init; }

    /// <summary>Gets the term, the vote and the commit index.</summary>
    public HardState HardState { get; internal init; }

    /// <summary>Gets the leader and the role.</summary>
    public SoftState SoftState { get; internal init; }

    /// <summary>Gets the index of the first log entry.</summary>
    public ulong FirstIndex { get; internal init; }

    /// <summary>Gets the index of the last log entry.</summary>
    public ulong LastIndex { get; internal init; }

    /// <summary>Gets the index of the last applied entry.</summary>
    public ulong Applied { get; internal init; }

    /// <summary>Gets the group's membership.</summary>
    public ConfState Configuration { get; internal init; } = ConfState.Empty;

    /// <summary>Gets the id of the leadership transfer target, or 0 if no transfer is in progress.</summary>
    public ulong TransferTarget { get; internal init; }

    /// <summary>Gets each member's replication status, ordered by id. The list is empty unless this member is the leader.</summary>
    public IReadOnlyList<MemberStatus> Members { get; internal init; } = [];

    /// <summary>Gets the term of the last entry in the log.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ulong LastTerm { get; init; }
}
