// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The status of a member at one moment. Immutable.</summary>
/// <param name="Id">The id of the member.</param>
/// <param name="HardState">The term, the vote and the commit index.</param>
/// <param name="SoftState">The leader and the role.</param>
/// <param name="FirstIndex">The first entry in the log.</param>
/// <param name="LastIndex">The last entry in the log.</param>
/// <param name="Applied">The last applied entry.</param>
/// <param name="Configuration">The members.</param>
/// <param name="TransferTarget">The id of the member that shall become the leader; 0 if no transfer is in progress.</param>
/// <param name="Members">On a leader: its information about each member, by id. Otherwise empty.</param>
public sealed record RaftStatus(
    ulong Id, HardState HardState, SoftState SoftState, ulong FirstIndex, ulong LastIndex, ulong Applied, ConfState Configuration,
    ulong TransferTarget, IReadOnlyList<MemberStatus> Members)
{
    /// <summary>Gets the term of the last entry in the log.</summary>
    internal ulong LastTerm { get; init; }
}
