// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The state that a member must persist in addition to its log (paper, figure 2: persistent state).</summary>
/// <param name="Term">The latest term that the member has seen.</param>
/// <param name="Vote">
/// The id of the candidate voted for in this term, or 0 if none. Holds a sentinel while <see cref="IsRepairing"/> is true.
/// </param>
/// <param name="Commit">The highest index known to be committed. It is safe to lose, because the leader resends it.</param>
public readonly record struct HardState(ulong Term, ulong Vote, ulong Commit)
{
    internal const ulong RepairVote = ulong.MaxValue;

    /// <summary>
    /// Gets the state for a member that may have lost entries or a vote. Persist it with an empty log. The member keeps its id but does not
    /// vote until it has recovered the log, which requires a quorum of the other members and triggers one election.
    /// </summary>
    public static HardState Repair => new(0, RepairVote, 0);

    /// <summary>Gets whether the member started from <see cref="Repair"/> and is still recovering its log.</summary>
    public bool IsRepairing => Vote == RepairVote;
}
