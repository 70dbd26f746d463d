// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// The retained part of a member's log. Invariants: <c>applied ≤ applying ≤ committed ≤ last</c> and <c>stable ≤ writing ≤ last</c>.
/// Callers and in-flight messages hold slices of the backing array, so entries are never overwritten; truncation copies to a new array
/// instead.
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

    /// <summary>The last index handed to the application to apply.</summary>
    internal ulong Applying { get; private set; }

    internal ulong Applied { get; private set; }

    /// <summary>The last index handed to the application to persist.</summary>
    internal ulong Writing { get; private set; }

    /// <summary>The last index known to be durable on this member.</summary>
    internal ulong Stable { get; private set; }

    /// <summary>The latest snapshot, which the leader sends to members that need compacted entries.</summary>
    internal SnapshotMetadata Snapshot { get; private set; }

    /// <summary>A snapshot from the leader that is waiting to be installed.</summary>
    internal SnapshotMetadata? Pending { get; private set; }

    internal bool IsPendingTaken { get; private set; }

    /// <summary>The index of the last snapshot received from the leader. Reports about the entries it replaced are ignored.</summary>
    internal ulong RestoredTo { get; private set; }

    /// <summary>
    /// Gets the term at an index, which may be the one just before the first entry. Returns false if the index is out of range.
    /// </summary>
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
    /// Gets the entries from <paramref name="from"/> (inclusive) to <paramref name="to"/> (exclusive), up to a size limit. The first entry
    /// is included even if it exceeds the limit.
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

    /// <summary>Appends an entry created by this leader.</summary>
    internal void Append(in LogEntry entry)
    {
        Reserve(1);
        _entries[_start + _count++] = entry;
    }

    /// <summary>
    /// Appends entries from the leader if the preceding entry matches (paper §5.3, figure 2: AppendEntries 2–4). Truncates only from the
    /// first conflict, so that a duplicate message cannot discard later entries.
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
    /// Finds the last entry at or before <c>index</c> whose term is at most <c>term</c>. The two logs cannot match at the skipped entries
    /// (paper, end of §5.3). Returns term 0 if the entry is no longer in the log.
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

    /// <summary>Returns whether a candidate's log is at least as up to date as this one (paper §5.4.1).</summary>
    internal bool IsUpToDate(ulong lastTerm, ulong lastIndex) => lastTerm > LastTerm || (lastTerm == LastTerm && lastIndex >= LastIndex);

    internal void CommitTo(ulong index)
    {
        if (index > LastIndex)
        {
            throw new RaftStateException(
                $"the leader reports that entry {index} is committed, but the log of this member ends at {LastIndex}. "
                    + "This member lost entries, or another process uses its id"
            )
            {
                HasLostEntries = true,
            };
        }

        Committed = Math.Max(Committed, index);
    }

    /// <summary>Verifies that an entry from the leader agrees with the committed log, as it must unless a quorum has lost data.</summary>
    /// <exception cref="RaftStateException">A different entry is committed locally at this index.</exception>
    internal void RequireCommitted(ulong index, ulong term)
    {
        // For compacted entries, only an upper bound on the term is known.
        if (index <= Committed && (TryTerm(index, out ulong ours) ? term != ours : term > _baseTerm))
        {
            throw CreateCommitConflictError(index);
        }
    }

    /// <summary>Gets the entries not yet handed to the application to persist.</summary>
    internal ReadOnlyMemory<LogEntry> Unwritten() => Slice(Writing + 1, LastIndex + 1, long.MaxValue);

    internal void MarkWriting() => Writing = LastIndex;

    internal void MarkPendingTaken() => IsPendingTaken = true;

    /// <summary>Marks the log as durable up to the given entry, unless that entry has since been truncated.</summary>
    internal void StableTo(ulong index, ulong term)
    {
        if (index > Stable && index <= Writing && Matches(index, term))
        {
            Stable = index;
        }
    }

    /// <summary>
    /// Gets the next committed entries to apply. Only locally durable entries qualify, so that any state this member exposes can be rebuilt
    /// after a crash.
    /// </summary>
    internal ReadOnlyMemory<LogEntry> Unapplied(long maxBytes) =>
        Pending is null ? Slice(Applying + 1, Math.Min(Committed, Stable) + 1, maxBytes) : default;

    internal bool HasUnapplied => Pending is null && Applying < Math.Min(Committed, Stable);

    internal void MarkApplying(ulong index) => Applying = index;

    internal void AppliedTo(ulong index)
    {
        if (index <= RestoredTo)
        {
            // A snapshot from the leader replaced this entry after it was handed to the application.
            return;
        }

        if (index < Applied || index > Applying)
        {
            throw new RaftStateException(
                $"entry {index} cannot be applied: the last applied entry is {Applied}, "
                    + $"and the last entry handed to the application is {Applying}"
            );
        }

        Applied = index;
    }

    /// <summary>Replaces the entire log with a snapshot (paper §7), which stays pending until <see cref="Installed"/> is called.</summary>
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

    /// <summary>Records a new local snapshot and discards the entries before <paramref name="keepFrom"/>.</summary>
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

        // The array still references the discarded entries, so reallocate once they outnumber the live ones.
        if (_start > _count)
        {
            Reallocate(_count);
        }
    }

    /// <summary>
    /// Returns the first index to retain so that the entries through <paramref name="last"/> fit within the count and size limits.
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

    private RaftStateException CreateCommitConflictError(ulong index) =>
        new(
            $"the leader sent a different entry {index}, but this entry is already committed here (commit index {Committed}). "
                + "One of the two logs is corrupt. This log may be the only one with acknowledged writes"
        );

    private void Truncate(ulong from)
    {
        if (from <= Committed)
        {
            throw CreateCommitConflictError(from);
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
