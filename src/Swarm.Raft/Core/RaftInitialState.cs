// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The state with which a member starts: from its disk, or empty.</summary>
public sealed class RaftInitialState
{
    /// <summary>Gets the last written hard state: term, vote and commit index.</summary>
    public HardState HardState { get; init; }

    /// <summary>
    /// Gets the snapshot from which the program loaded its state. By default there is none. A snapshot with index 0 can still contain the
    /// members, if all first members of a new group start with the same list.
    /// </summary>
    public SnapshotMetadata Snapshot { get; init; } = SnapshotMetadata.None;

    /// <summary>
    /// Gets the written log, without gaps. Its first entry follows the snapshot directly, or is part of the snapshot. Such earlier entries
    /// are for members that are slightly behind. If the entry at the end of the snapshot has another term, a crash happened while the
    /// snapshot replaced the log. Then all entries are ignored.
    /// </summary>
    public ReadOnlyMemory<LogEntry> Entries { get; init; }

    /// <summary>
    /// Creates the state for the first members of a new group: a log with one committed change for each member. etcd and SwarmKit start
    /// their groups in the same way. Write the hard state and the entries before you start the member.
    /// </summary>
    /// <param name="members">One AddNode change for each member. All first members need the same list in the same order.</param>
    /// <returns>The state to write, and then to start with.</returns>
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
    /// Creates the state for a new group that contains only this member, after a majority was lost. All entries of this member count as
    /// committed, because nobody can know which of them were lost. Entries of a new term then remove the other members. Never start the
    /// other members again with the old content of their disks.
    /// </summary>
    /// <param name="member">The id of this member.</param>
    /// <param name="context">Data of the program about this member, for example its address. An additional entry stores it. Empty: no such
    /// entry.</param>
    /// <returns>
    /// The state to start with. First write its new entries and its hard state in one step
    /// (<see cref="Storage.RaftDisk.Write(ReadOnlySpan{LogEntry}, HardState?)"/>). After a crash, the disk then contains either the old
    /// group or the new group.
    /// </returns>
    /// <exception cref="InvalidOperationException">The member cannot vote after its last entry: it was removed, it never received the
    /// log, or it is repairing it.</exception>
    /// <exception cref="ArgumentException">The state contradicts itself.</exception>
    public RaftInitialState ForceNewGroup(ulong member, ReadOnlyMemory<byte> context = default)
    {
        if (HardState.IsRepairing)
        {
            throw new InvalidOperationException(
                $"member {member} cannot form a new group: its log was damaged, and it has not received the log again. Use another member."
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
                $"member {member} cannot form a new group: after entry {log.LastIndex}, the members "
                    + $"are {members}. Use a member that is a voter."
            );
        }

        // Remove the members one at a time, as a leader does. Members with SwarmKit that read this log later support no other changes.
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
            // A crash happened while this snapshot from the leader replaced the log.
            entries = [];
        }

        if (entries.Length > 0 && entries[0].Index <= Snapshot.Index)
        {
            // The term of the entry before the first one is unknown. So the first entry serves as the base of the log.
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
