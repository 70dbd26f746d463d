// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The state that a member must keep after a crash, in addition to its log (paper, figure 2: persistent state).</summary>
/// <param name="Term">The latest term that the member has seen.</param>
/// <param name="Vote">The id of the candidate that got its vote in this term; 0 for none. It has a special value while <see cref="IsRepairing"/>.</param>
/// <param name="Commit">The last entry that is known to be committed. This value can be lost: the leader sends it again.</param>
public readonly record struct HardState(ulong Term, ulong Vote, ulong Commit)
{
    internal const ulong RepairVote = ulong.MaxValue;

    /// <summary>
    /// Gets the state for a member that may have forgotten entries or a vote. Write it with an empty log. The member keeps its id, and does
    /// not vote until it has the log again. This needs a quorum of the other members, and causes one election.
    /// </summary>
    public static HardState Repair => new(0, RepairVote, 0);

    /// <summary>Gets whether the member has started with <see cref="Repair"/>, and does not have its log again yet.</summary>
    public bool IsRepairing => Vote == RepairVote;
}
