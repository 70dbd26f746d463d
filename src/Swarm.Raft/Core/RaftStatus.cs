// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Raft;

/// <summary>The status of a member at one moment. Immutable.</summary>
public sealed record RaftStatus
{
    /// <summary>Gets the id of the member.</summary>
    public ulong Id { get; internal init; }

    /// <summary>Gets the term, the vote and the commit index.</summary>
    public HardState HardState { get; internal init; }

    /// <summary>Gets the leader and the role.</summary>
    public SoftState SoftState { get; internal init; }

    /// <summary>Gets the first entry in the log.</summary>
    public ulong FirstIndex { get; internal init; }

    /// <summary>Gets the last entry in the log.</summary>
    public ulong LastIndex { get; internal init; }

    /// <summary>Gets the last applied entry.</summary>
    public ulong Applied { get; internal init; }

    /// <summary>Gets the members.</summary>
    public ConfState Configuration { get; internal init; } = ConfState.Empty;

    /// <summary>Gets the id of the member that shall become the leader; 0 if no transfer is in progress.</summary>
    public ulong TransferTarget { get; internal init; }

    /// <summary>Gets the information of a leader about each member, by id. Empty on other members.</summary>
    public IReadOnlyList<MemberStatus> Members { get; internal init; } = [];

    /// <summary>Gets the term of the last entry in the log.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ulong LastTerm { get; init; }
}
