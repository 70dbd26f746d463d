// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Raft.Internal;

/// <summary>
/// Rules for changing membership without losing availability (thesis §4.2), shared by cluster managers and <c>RaftGroup</c>. They depend
/// only on the leader's status.
/// </summary>
/// <remarks>
/// A new member remains a learner until <see cref="CanVote"/> returns true. Before a change, a majority of the resulting voters
/// (<see cref="VotersAfter"/>) must store a new entry (<see cref="RaftNode.IsStoredByQuorumAsync"/>). A leader transfers leadership before
/// it is removed (<see cref="FindSuccessor"/>).
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class MembershipRules
{
    /// <summary>Determines whether the voters can no longer form a quorum without the lost members.</summary>
    public static bool IsQuorumLost(ConfState voters, IReadOnlyCollection<ulong> lost) =>
        Majority.Vote(voters, id => !lost.Contains(id)) == VoteResult.Lost;

    /// <summary>The default number of committed entries by which a new voter may lag.</summary>
    internal const ulong MaxMissingEntries = 100;

    /// <summary>Returns whether a member has responded recently. It may have failed since.</summary>
    public static bool IsActive(RaftStatus status, ulong id) => Find(status, id).RecentActive;

    /// <summary>Gets whether a quorum of these voters is active.</summary>
    public static bool IsQuorumActive(RaftStatus status, ulong[] voters) =>
        2 * voters.Count(id => id == status.Id || IsActive(status, id)) > voters.Length;

    /// <summary>Returns whether a learner is active and caught up, so that promoting it will not stall the group.</summary>
    public static bool CanVote(RaftStatus status, ulong id, ulong maxMissingEntries = MaxMissingEntries) =>
        IsActive(status, id) && HasLog(status, id, maxMissingEntries);

    /// <summary>Gets whether a member is the only voter.</summary>
    public static bool IsLastVoter(RaftStatus status, ulong id) => status.Configuration.Voters is [var only] && only == id;

    /// <summary>Gets the voters that the group would have after a change.</summary>
    public static ulong[] VotersAfter(RaftStatus status, ConfChangeType change, ulong id) =>
        change switch
        {
            ConfChangeType.AddNode => [.. status.Configuration.Voters.Union([id])],
            ConfChangeType.RemoveNode => [.. status.Configuration.Voters.Except([id])],
            _ => [.. status.Configuration.Voters],
        };

    /// <summary>Returns the most up-to-date active voter other than the leader, or 0 if there is none.</summary>
    /// <param name="status">The status of the leader.</param>
    /// <param name="isAllowed">An optional filter for the members that may become leader.</param>
    public static ulong FindSuccessor(RaftStatus status, Func<ulong, bool>? isAllowed = null) =>
        status
            .Members.Where(m => m.Id != status.Id && m.RecentActive && !m.IsLearner && isAllowed?.Invoke(m.Id) != false)
            .OrderByDescending(static m => m.Match)
            .FirstOrDefault()
            .Id;

    /// <summary>Returns the next step in replacing a member that lost its directory.</summary>
    /// <param name="status">The status of the leader.</param>
    /// <param name="id">The id of the new member.</param>
    /// <param name="lost">The ids of the members being replaced.</param>
    /// <param name="address">Application data for the new member.</param>
    /// <returns>The change to propose, or null if there is currently nothing to do.</returns>
    public static ConfChangeV2? Replace(RaftStatus status, ulong id, IEnumerable<ulong> lost, ReadOnlyMemory<byte> address)
    {
        if (status.SoftState.Role != RaftRole.Leader || status.Configuration.IsJoint)
        {
            return null;
        }

        ConfChangeSingle[] removals = [.. lost.Select(static old => new ConfChangeSingle(ConfChangeType.RemoveNode, old))];
        if (removals.Any(r => IsActive(status, r.NodeId)))
        {
            // Either the old process has only just exited, or a second process was started with a healthy member's id.
            return null;
        }

        if (status.Configuration.IsVoter(id))
        {
            // An operator added the member, but did not remove the old one.
            return removals.Length == 0 ? null : new ConfChangeV2(removals);
        }

        // Add it as a learner first, so that the group does not stall while it catches up.
        if (Find(status, id).Id == 0)
        {
            return new ConfChangeV2([new ConfChangeSingle(ConfChangeType.AddLearnerNode, id)], context: address);
        }

        // Promote and remove in a single change, so that the number of unresponsive members never grows.
        return HasLog(status, id, MaxMissingEntries)
            ? new ConfChangeV2([.. removals, new ConfChangeSingle(ConfChangeType.AddNode, id)], context: address)
            : null;
    }

    private static bool HasLog(RaftStatus status, ulong id, ulong maxMissingEntries) =>
        Find(status, id).Match is > 0 and var match && match + maxMissingEntries >= status.HardState.Commit;

    private static MemberStatus Find(RaftStatus status, ulong id) => status.Members.FirstOrDefault(m => m.Id == id);
}
