// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>A member's initial state, either empty or recovered from disk.</summary>
public sealed class RaftInitialState
{
    /// <summary>Gets the last persisted term, vote and commit index.</summary>
    public HardState HardState { get; init; }

    /// <summary>
    /// Gets the snapshot that the application restored its state from. By default, there is none. A snapshot at index 0 can supply a new
    /// group's membership, provided that all initial members use the same list.
    /// </summary>
    public SnapshotMetadata Snapshot { get; init; } = SnapshotMetadata.None;

    /// <summary>
    /// Gets the persisted log entries. They must be contiguous, and either directly follow the snapshot or overlap it to serve lagging
    /// members. If the log and snapshot disagree on the term at the snapshot index, a crash interrupted the snapshot's installation and all
    /// entries are ignored.
    /// </summary>
    public ReadOnlyMemory<LogEntry> Entries { get; init; }

    /// <summary>
    /// Creates the initial state for a new group: a log with one committed change per member, as in etcd and SwarmKit. Persist the hard
    /// state and entries before starting the member.
    /// </summary>
    /// <param name="members">One AddNode change per member. All initial members must use the same list, in the same order.</param>
    /// <returns>The state to persist and start from.</returns>
    public static RaftInitialState Bootstrap(params IReadOnlyList<ConfChange> members)
    {
        ArgumentNullException.ThrowIfNull(members);
        var entries = new LogEntry[members.Count];
        for (int i = 0; i < entries.Length; i++)
        {
            entries[i] = new LogEntry(1, (ulong)i + 1, members[i].Encode(), EntryType.ConfChange);
        }

        return new RaftInitialState { HardState = new HardState(1, 0, (ulong)entries.Length), Entries = entries };
    }

    /// <summary>
    /// Creates the state for a new single-member group, to recover from quorum loss. All local entries are treated as committed, because
    /// there is no way to tell which were, and entries in a new term remove the other members. Never restart those members with their old
    /// data.
    /// </summary>
    /// <param name="member">The id of this member.</param>
    /// <param name="context">
    /// Application data for this member, such as its address. If not empty, it is stored in an additional entry.
    /// </param>
    /// <returns>
    /// The state to start from. First persist its new entries and hard state atomically
    /// (<see cref="Storage.RaftDisk.Write(ReadOnlySpan{LogEntry}, HardState?)"/>), so that a crash leaves either the old group or the new
    /// one on disk.
    /// </returns>
    /// <exception cref="InvalidOperationException">
    /// As of its last entry, the member is not a voter (it was removed or never received the log) or the configuration is joint; or its log
    /// is being repaired.
    /// </exception>
    /// <exception cref="ArgumentException">The state is inconsistent.</exception>
    public RaftInitialState ForceNewGroup(ulong member, ReadOnlyMemory<byte> context = default)
    {
        if (HardState.IsRepairing)
        {
            throw new InvalidOperationException(
                $"member {member} cannot form a new group: its log was corrupted and has not been restored yet. Use another member."
            );
        }

        RaftLog log = OpenLog();
        ConfState members = Snapshot.Configuration;
        foreach (ref readonly LogEntry entry in log.Slice(Snapshot.Index + 1, log.LastIndex + 1, long.MaxValue).Span)
        {
            if (entry.Type != EntryType.Normal)
            {
                _ = MembershipChange.TryApply(members, MembershipChange.Of(entry), out members);
            }
        }

        if (!members.Voters.Contains(member) || members.IsJoint)
        {
            throw new InvalidOperationException(
                $"member {member} cannot form a new group: after entry {log.LastIndex}, the members are {members}. Use a voting member."
            );
        }

        // Remove members one at a time, because SwarmKit nodes that later read this log support only single-member changes.
        List<ConfChange> changes = context.IsEmpty ? [] : [new ConfChange(ConfChangeType.UpdateNode, member, context)];
        changes.AddRange(members.AllIds().Where(id => id != member).Select(static id => new ConfChange(ConfChangeType.RemoveNode, id)));
        ulong term = HardState.Term + 1;
        ulong last = log.LastIndex;
        LogEntry[] entries =
        [
            .. log.Slice(log.FirstIndex, last + 1, long.MaxValue).Span,
            .. changes.Select(change => new LogEntry(term, ++last, change.Encode(), EntryType.ConfChange)),
        ];
        return new RaftInitialState
        {
            HardState = new HardState(term, member, last),
            Snapshot = Snapshot,
            Entries = entries,
        };
    }

    internal RaftLog OpenLog()
    {
        ReadOnlySpan<LogEntry> entries = Entries.Span;
        for (int i = 1; i < entries.Length; i++)
        {
            if (entries[i].Index != entries[i - 1].Index + 1 || entries[i].Term < entries[i - 1].Term)
            {
                throw new ArgumentException($"the log has entry {entries[i]} after {entries[i - 1]}.", nameof(Entries));
            }
        }

        ulong baseIndex = Snapshot.Index;
        ulong baseTerm = Snapshot.Term;
        if (entries.Length > 0 && entries[0].Index > Snapshot.Index + 1)
        {
            throw new ArgumentException(
                $"the log starts at entry {entries[0].Index}, but the snapshot ends at {Snapshot.Index}.",
                nameof(Entries)
            );
        }

        if (
            entries.Length > 0
            && entries[0].Index <= Snapshot.Index
            && entries[^1].Index >= Snapshot.Index
            && entries[(int)(Snapshot.Index - entries[0].Index)].Term != Snapshot.Term
        )
        {
            // The process crashed while replacing the log with this snapshot from the leader.
            entries = [];
        }

        if (entries.Length > 0 && entries[0].Index <= Snapshot.Index)
        {
            // The preceding entry's term is unknown, so use the first entry as the log's base.
            baseIndex = entries[0].Index;
            baseTerm = entries[0].Term;
            entries = entries[1..];
        }

        ulong last = baseIndex + (ulong)entries.Length;
        if (last < Snapshot.Index)
        {
            baseIndex = Snapshot.Index;
            baseTerm = Snapshot.Term;
            entries = [];
            last = baseIndex;
        }

        ulong committed = Math.Max(HardState.Commit, Snapshot.Index);
        return committed <= last
            ? new RaftLog(Snapshot, baseIndex, baseTerm, entries, committed, Snapshot.Index)
            : throw new ArgumentException($"entry {committed} was committed, but the log ends at {last}.", nameof(HardState));
    }
}
