// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Raft.Internal;

/// <summary>
/// The rules by which a leader changes its group without blocking it (thesis §4.2). The managers of a cluster and <c>RaftGroup</c> use the same
/// rules. Each rule reads only the status of the leader.
/// </summary>
/// <remarks>
/// A new member is a learner until it <see cref="CanVote"/>. A majority of the <see cref="VotersAfter"/> a change must first store a new entry
/// (<see cref="RaftNode.IsStoredByQuorumAsync"/>). A leader transfers its leadership before it is removed (<see cref="FindSuccessor"/>).
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class MembershipRules
{
    /// <summary>The default number of committed entries that a new voter may miss.</summary>
    internal const ulong MaxMissingEntries = 100;

    /// <summary>Returns whether a member responded recently. This is still true for a member that has just failed.</summary>
    public static bool IsActive(RaftStatus status, ulong id) => Find(status, id).RecentActive;

    /// <summary>Gets whether a quorum of these voters is active.</summary>
    public static bool IsQuorumActive(RaftStatus status, ulong[] voters) =>
        2 * voters.Count(id => id == status.Id || IsActive(status, id)) > voters.Length;

    /// <summary>Returns whether a learner runs and has received the log. Otherwise the group could wait for it as a voter.</summary>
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

    /// <summary>Finds the active voter with the most entries, except the leader. Returns 0 if there is none.</summary>
    /// <param name="status">The status of the leader.</param>
    /// <param name="isAllowed">Selects the members that may become the leader. Default: all.</param>
    public static ulong FindSuccessor(RaftStatus status, Func<ulong, bool>? isAllowed = null) =>
        status
            .Members.Where(m => m.Id != status.Id && m.RecentActive && !m.IsLearner && isAllowed?.Invoke(m.Id) != false)
            .OrderByDescending(static m => m.Match)
            .FirstOrDefault()
            .Id;

    /// <summary>Returns the next change with which a leader replaces a member that lost its directory.</summary>
    /// <param name="status">The status of the leader.</param>
    /// <param name="id">The id of the new member.</param>
    /// <param name="lost">The memberships that it replaces.</param>
    /// <param name="address">The data of the program about the new member.</param>
    /// <returns>The change; null if there is nothing to do now.</returns>
    public static ConfChangeV2? Replace(RaftStatus status, ulong id, IEnumerable<ulong> lost, ReadOnlyMemory<byte> address)
    {
        if (status.SoftState.Role != RaftRole.Leader || status.Configuration.IsJoint)
        {
            return null;
        }

        ConfChangeSingle[] removals = [.. lost.Select(static old => new ConfChangeSingle(ConfChangeType.RemoveNode, old))];
        if (removals.Any(r => IsActive(status, r.NodeId)))
        {
            // The old process ended a moment ago, or a second program was started with the id of a healthy member.
            return null;
        }

        if (status.Configuration.IsVoter(id))
        {
            // An operator added the member, but did not remove the old one.
            return removals.Length == 0 ? null : new ConfChangeV2(removals);
        }

        // First it receives the state without a vote. Otherwise the group could wait for it.
        if (Find(status, id).Id == 0)
        {
            return new ConfChangeV2([new ConfChangeSingle(ConfChangeType.AddLearnerNode, id)], context: address);
        }

        // One change for all, so that the group never has more members that cannot respond.
        return HasLog(status, id, MaxMissingEntries)
            ? new ConfChangeV2([.. removals, new ConfChangeSingle(ConfChangeType.AddNode, id)], context: address)
            : null;
    }

    private static bool HasLog(RaftStatus status, ulong id, ulong maxMissingEntries) =>
        Find(status, id).Match is > 0 and var match && match + maxMissingEntries >= status.HardState.Commit;

    private static MemberStatus Find(RaftStatus status, ulong id) => status.Members.FirstOrDefault(m => m.Id == id);
}
