// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// The log of one member from its oldest kept entry on. Its positions have this order: <c>applied ≤ applying ≤ committed ≤ last</c> and
/// <c>stable ≤ writing ≤ last</c>. The entries are in one array. Callers get slices of this array, so its used part is never overwritten.
/// Truncation first copies the remaining entries to a new array. So messages in flight keep their entries.
/// </summary>
internal sealed class RaftLog
{
    private LogEntry[] _entries = [];
    private int _start;
    private int _count;
    private ulong _baseIndex;
    private ulong _baseTerm;

    internal RaftLog(
        SnapshotMetadata snapshot,
        ulong baseIndex,
        ulong baseTerm,
        ReadOnlySpan<LogEntry> entries,
        ulong committed,
        ulong applied
    )
    {
        Snapshot = snapshot;
        _baseIndex = baseIndex;
        _baseTerm = baseTerm;
        _entries = entries.ToArray();
        _count = entries.Length;
        Writing = Stable = LastIndex;
        Committed = committed;
        Applying = Applied = applied;
    }

    internal ulong FirstIndex => _baseIndex + 1;

    internal ulong LastIndex => _baseIndex + (ulong)_count;

    internal ulong LastTerm => _count > 0 ? _entries[_start + _count - 1].Term : _baseTerm;

    internal ulong Committed { get; private set; }

    /// <summary>The last entry that was passed to the program to be applied.</summary>
    internal ulong Applying { get; private set; }

    internal ulong Applied { get; private set; }

    /// <summary>The last entry that was passed to the program to be written.</summary>
    internal ulong Writing { get; private set; }

    /// <summary>The last entry that is known to be durable on this member.</summary>
    internal ulong Stable { get; private set; }

    /// <summary>The latest snapshot. The leader sends it to members that need entries that the log no longer has.</summary>
    internal SnapshotMetadata Snapshot { get; private set; }

    /// <summary>A snapshot from the leader that is not installed yet.</summary>
    internal SnapshotMetadata? Pending { get; private set; }

    internal bool IsPendingTaken { get; private set; }

    /// <summary>
    /// The last entry of a snapshot from the leader. Reports about entries up to this index are ignored, because the snapshot replaced
    /// them.
    /// </summary>
    internal ulong RestoredTo { get; private set; }

    /// <summary>Gets the term of an entry, or of the entry before the first one. Returns false if the log does not contain it.</summary>
    internal bool TryTerm(ulong index, out ulong term)
    {
        if (index == _baseIndex)
        {
            term = _baseTerm;
            return true;
        }

        bool has = index > _baseIndex && index <= LastIndex;
        term = has ? _entries[GetPosition(index)].Term : 0;
        return has;
    }

    internal bool Matches(ulong index, ulong term) => TryTerm(index, out ulong ours) && ours == term;

    /// <summary>
    /// Gets the entries from <paramref name="from"/> up to, but not including, <paramref name="to"/>. The size is limited, but the result
    /// contains at least one entry.
    /// </summary>
    internal ReadOnlyMemory<LogEntry> Slice(ulong from, ulong to, long maxBytes)
    {
        if (from >= to)
        {
            return default;
        }

        int start = GetPosition(from);
        int length = (int)(to - from);
        long bytes = 0;
        for (int i = 0; i < length; i++)
        {
            bytes += _entries[start + i].Size;
            if (bytes > maxBytes && i > 0)
            {
                length = i;
                break;
            }
        }

        return _entries.AsMemory(start, length);
    }

    /// <summary>Appends one entry that this leader created.</summary>
    internal void Append(in LogEntry entry)
    {
        Reserve(1);
        _entries[_start + _count++] = entry;
    }

    /// <summary>
    /// Appends entries from the leader, if the log contains the entry before them (paper §5.3, figure 2: AppendEntries 2–4). Entries that
    /// the log already has stay, because later entries may follow them. The first different entry and all entries after it are replaced.
    /// </summary>
    /// <returns>False if the log does not contain (previousIndex, previousTerm).</returns>
    internal bool TryAppend(ulong previousIndex, ulong previousTerm, ReadOnlySpan<LogEntry> entries)
    {
        if (!Matches(previousIndex, previousTerm))
        {
            return false;
        }

        int known = 0;
        while (known < entries.Length && Matches(entries[known].Index, entries[known].Term))
        {
            known++;
        }

        ReadOnlySpan<LogEntry> fresh = entries[known..];
        if (!fresh.IsEmpty)
        {
            Truncate(fresh[0].Index);
            Reserve(fresh.Length);
            fresh.CopyTo(_entries.AsSpan(_start + _count));
            _count += fresh.Length;
        }

        return true;
    }

    /// <summary>
    /// Finds the last position at or before an index where the term of this log is not higher than a given term. Between this position and
    /// the index, the two logs cannot match (paper, end of §5.3). A term of 0 in the result means unknown, because the log no longer
    /// contains the entry.
    /// </summary>
    internal (ulong Index, ulong Term) LastAtOrBelow(ulong index, ulong term)
    {
        for (; index > 0; index--)
        {
            if (!TryTerm(index, out ulong ours))
            {
                return (index, 0);
            }

            if (ours <= term)
            {
                return (index, ours);
            }
        }

        return (0, 0);
    }

    /// <summary>Returns true if the log of a candidate is at least as up to date as this one (paper §5.4.1).</summary>
    internal bool IsUpToDate(ulong lastTerm, ulong lastIndex) => lastTerm > LastTerm || (lastTerm == LastTerm && lastIndex >= LastIndex);

    internal void CommitTo(ulong index)
    {
        if (index > LastIndex)
        {
            throw new RaftStateException(
                $"the leader reports that entry {index} is committed, but the log of this member ends at {LastIndex}. This member lost "
                    + "entries, or another process uses its id"
            )
            {
                HasLostEntries = true,
            };
        }

        Committed = Math.Max(Committed, index);
    }

    /// <summary>Checks an entry of the leader. Each leader has all committed entries, unless a quorum has forgotten them.</summary>
    /// <exception cref="RaftStateException">Another entry is committed here at this index.</exception>
    internal void RequireCommitted(ulong index, ulong term)
    {
        // Of the entries that the log no longer has, only the highest term is known.
        if (index <= Committed && (TryTerm(index, out ulong ours) ? term != ours : term > _baseTerm))
        {
            throw CreateContradiction(index);
        }
    }

    /// <summary>Gets the entries that were not passed to the program to be written yet.</summary>
    internal ReadOnlyMemory<LogEntry> Unwritten() => Slice(Writing + 1, LastIndex + 1, long.MaxValue);

    internal void MarkWriting() => Writing = LastIndex;

    internal void MarkPendingTaken() => IsPendingTaken = true;

    /// <summary>
    /// Notes that the entries up to an index are durable. Has no effect if the last of them was truncated in the meantime.
    /// </summary>
    internal void StableTo(ulong index, ulong term)
    {
        if (index > Stable && index <= Writing && Matches(index, term))
        {
            Stable = index;
        }
    }

    /// <summary>
    /// Gets the committed entries to apply next. They must be durable on this member: after a crash, it must be able to rebuild every state
    /// that it showed to others.
    /// </summary>
    internal ReadOnlyMemory<LogEntry> Unapplied(long maxBytes) =>
        Pending is null ? Slice(Applying + 1, Math.Min(Committed, Stable) + 1, maxBytes) : default;

    internal bool HasUnapplied => Pending is null && Applying < Math.Min(Committed, Stable);

    internal void MarkApplying(ulong index) => Applying = index;

    internal void AppliedTo(ulong index)
    {
        if (index <= RestoredTo)
        {
            // A snapshot from the leader replaced this entry after it was passed to the program.
            return;
        }

        if (index < Applied || index > Applying)
        {
            throw new RaftStateException(
                $"entry {index} cannot be applied now: the last applied entry is {Applied}, and the last "
                    + $"entry that was passed to the program is {Applying}"
            );
        }

        Applied = index;
    }

    /// <summary>
    /// Replaces the complete log by a snapshot (paper §7). The installation is in progress until <see cref="Installed"/>.
    /// </summary>
    internal void Restore(SnapshotMetadata snapshot)
    {
        _entries = [];
        _start = _count = 0;
        _baseIndex = snapshot.Index;
        _baseTerm = snapshot.Term;
        Writing = Stable = Committed = snapshot.Index;
        Snapshot = snapshot;
        Pending = snapshot;
        IsPendingTaken = false;
        RestoredTo = snapshot.Index;
    }

    internal void Installed(SnapshotMetadata snapshot)
    {
        if (ReferenceEquals(Pending, snapshot))
        {
            Pending = null;
        }

        Applying = Math.Max(Applying, snapshot.Index);
        Applied = Math.Max(Applied, snapshot.Index);
    }

    /// <summary>Notes a new snapshot of this member's own state, and removes the entries before <paramref name="keepFrom"/>.</summary>
    internal void Compact(SnapshotMetadata snapshot, ulong keepFrom)
    {
        Snapshot = snapshot;
        ulong newBase = Math.Min(keepFrom - 1, snapshot.Index);
        if (newBase <= _baseIndex)
        {
            return;
        }

        _ = TryTerm(newBase, out ulong term);
        int dropped = (int)(newBase - _baseIndex);
        _start += dropped;
        _count -= dropped;
        _baseIndex = newBase;
        _baseTerm = term;

        // The array still contains the removed entries. Replace it when more than half of it is unused.
        if (_start > _count)
        {
            Reallocate(_count);
        }
    }

    /// <summary>
    /// Gets the first entry to keep, so that the entries up to <paramref name="last"/> are within a maximum number and size.
    /// </summary>
    internal ulong KeepFrom(ulong last, long maxEntries, long maxBytes)
    {
        ulong from = last + 1;
        long bytes = 0;
        while (from > FirstIndex && (long)(last + 1 - from) < maxEntries)
        {
            bytes += _entries[GetPosition(from - 1)].Size;
            if (bytes > maxBytes)
            {
                break;
            }

            from--;
        }

        return from;
    }

    private int GetPosition(ulong index) => _start + (int)(index - _baseIndex - 1);

    private RaftStateException CreateContradiction(ulong index) =>
        new(
            $"the leader sent a different entry {index}, but this entry is already committed here (commit index {Committed}). One of the "
                + "two logs is damaged. This log may be the only one with acknowledged writes"
        );

    private void Truncate(ulong from)
    {
        if (from <= Committed)
        {
            throw CreateContradiction(from);
        }

        if (from <= LastIndex)
        {
            _count = (int)(from - _baseIndex - 1);
            Reallocate(_count);
            Writing = Math.Min(Writing, from - 1);
            Stable = Math.Min(Stable, from - 1);
        }
    }

    private void Reserve(int more)
    {
        if (_start + _count + more > _entries.Length)
        {
            Reallocate(Math.Max(_count + more, Math.Max(64, _count * 2)));
        }
    }

    private void Reallocate(int capacity)
    {
        var moved = new LogEntry[capacity];
        _entries.AsSpan(_start, _count).CopyTo(moved);
        _entries = moved;
        _start = 0;
    }
}
