// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Simulation;

/// <summary>
/// A copy of what a member wrote to its disk. Disk faults don't affect it, so it shows which durable data the member must recover on
/// restart.
/// </summary>
internal sealed class ShadowLog(RaftInvariants invariants, ulong member)
{
    private readonly List<ulong> _terms = [];
    private ulong _base;
    private ulong _baseTerm;
    private ulong _uncertainFrom = ulong.MaxValue;
    private bool _uncertainSnapshot;
    private HardState _hard;

    internal ulong LastIndex => _base + (ulong)_terms.Count;

    internal ulong LastTerm => _terms.Count > 0 ? _terms[^1] : _baseTerm;

    /// <summary>Gets the commit index that the member will recover on restart.</summary>
    internal ulong Committed => _hard.Commit;

    internal bool IsRepairing => _hard.IsRepairing;

    /// <summary>Returns an entry's term, 0 if the log does not contain it, or null if it was compacted into a snapshot.</summary>
    internal ulong? TermAt(ulong index)
    {
        if (index < _base)
        {
            return null;
        }

        if (index == _base)
        {
            return _baseTerm;
        }

        return index <= LastIndex ? _terms[(int)(index - _base) - 1] : 0;
    }

    internal void BeginWrite(ReadOnlySpan<Ready> batches)
    {
        foreach (ref readonly Ready batch in batches)
        {
            if (batch.Entries.Length > 0)
            {
                _uncertainFrom = Math.Min(_uncertainFrom, batch.Entries.Span[0].Index);
            }
        }
    }

    internal void EndWrite(ReadOnlySpan<Ready> batches)
    {
        bool synced = false;
        foreach (ref readonly Ready batch in batches)
        {
            Put(batch.Entries.Span);
            synced |= batch.MustSync;
            if (batch.MustSync)
            {
                _hard = batch.HardState ?? _hard;
            }
        }

        if (synced)
        {
            _uncertainFrom = ulong.MaxValue;
        }
    }

    internal void BeginInstall() => _uncertainSnapshot = true;

    internal void EndInstall(SnapshotMetadata snapshot, HardState? hard)
    {
        _terms.Clear();
        _base = snapshot.Index;
        _baseTerm = snapshot.Term;
        _uncertainSnapshot = false;
        _uncertainFrom = ulong.MaxValue;
        _hard = hard ?? _hard;
    }

    /// <summary>Checks that a restarted process recovered all durable data. Returns a description of what is missing, or null.</summary>
    internal string? Missing(RaftInitialState found)
    {
        if (
            found.HardState.Term < _hard.Term
            || (found.HardState.Term == _hard.Term && _hard.Vote != 0 && !IsRepairing && found.HardState.Vote != _hard.Vote)
        )
        {
            return $"term {_hard.Term} with a vote for {_hard.Vote} was durable, but the disk has term {found.HardState.Term} and vote "
                + $"{found.HardState.Vote}";
        }

        if (_uncertainSnapshot)
        {
            return null;
        }

        ulong last = Math.Min(LastIndex, _uncertainFrom == ulong.MaxValue ? ulong.MaxValue : _uncertainFrom - 1);
        ReadOnlySpan<LogEntry> entries = found.Entries.Span;
        ulong first = entries.Length > 0 ? entries[0].Index : found.Snapshot.Index + 1;
        for (ulong index = Math.Max(_base + 1, Math.Max(first, found.Snapshot.Index + 1)); index <= last; index++)
        {
            ulong has = index - first < (ulong)entries.Length ? entries[(int)(index - first)].Term : 0;
            if (has != TermAt(index))
            {
                return $"entry {index} of term {TermAt(index)} was durable, but the disk has term {has} "
                    + $"(snapshot {found.Snapshot.Index}, {entries.Length} entries from {first})";
            }
        }

        return found.Snapshot.Index + (ulong)entries.Length == 0 && last > 0 ? $"{last} entries were durable, but the disk is empty" : null;
    }

    internal void Load(RaftInitialState state)
    {
        _terms.Clear();
        ReadOnlySpan<LogEntry> entries = state.Entries.Span;
        _base = state.Snapshot.Index;
        _baseTerm = state.Snapshot.Term;
        _uncertainFrom = ulong.MaxValue;
        _uncertainSnapshot = false;
        _hard = state.HardState;
        while (entries.Length > 0 && entries[0].Index <= _base)
        {
            entries = entries[1..];
        }

        Put(entries);
    }

    private void Put(ReadOnlySpan<LogEntry> entries)
    {
        foreach (ref readonly LogEntry entry in entries)
        {
            if (entry.Index <= _base)
            {
                continue;
            }

            if (entry.Index > LastIndex + 1)
            {
                throw new RaftSimulationException("logs have no gaps", $"{member} writes {entry} after entry {LastIndex}");
            }

            _terms.RemoveRange((int)(entry.Index - _base) - 1, (int)(LastIndex + 1 - entry.Index));
            invariants.CheckWrite(member, entry, TermAt(entry.Index - 1) ?? 0);
            _terms.Add(entry.Term);
        }
    }
}

/// <summary>A member's storage that also records every write in the <see cref="ShadowLog"/>.</summary>
internal sealed class ShadowStorage(IRaftStorage disk, ShadowLog shadow) : IRaftStorage
{
    public void Write(ReadOnlySpan<Ready> batches)
    {
        shadow.BeginWrite(batches);
        disk.Write(batches);
        shadow.EndWrite(batches);
    }

    public IRaftSnapshotWriter CreateSnapshot(SnapshotMetadata snapshot) => disk.CreateSnapshot(snapshot);

    public void InstallSnapshot(SnapshotMetadata snapshot, HardState? hardState)
    {
        shadow.BeginInstall();
        disk.InstallSnapshot(snapshot, hardState);
        shadow.EndInstall(snapshot, hardState);
    }

    public Stream? OpenSnapshot(SnapshotMetadata snapshot) => disk.OpenSnapshot(snapshot);

    public void Compact(ulong keepFrom) => disk.Compact(keepFrom);
}
