// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;

namespace Swarm.Raft.Storage;

/// <summary>Rebuilds the log's state by replaying its records in order.</summary>
internal sealed class LogReplay
{
    private readonly List<LogEntry> _entries = [];
    private readonly List<LogEntry> _batch = [];
    private LogIdentity? _identity;

    internal LogIdentity Identity => _identity ?? throw new InvalidOperationException("The log has not been read yet.");

    internal HardState HardState { get; private set; }

    internal SnapshotMark Mark { get; private set; } = SnapshotMark.None;

    /// <summary>The index just before the first available entry.</summary>
    internal ulong BaseIndex { get; private set; }

    /// <summary>The term at the base index, or 0 if unknown.</summary>
    internal ulong BaseTerm { get; private set; }

    internal ulong LastIndex => BaseIndex + (ulong)_entries.Count;

    internal ulong LastTerm => _entries.Count > 0 ? _entries[^1].Term : BaseTerm;

    internal ReadOnlySpan<LogEntry> Entries => CollectionsMarshal.AsSpan(_entries);

    /// <summary>Begins replaying a segment, verifying that it follows on from the previous one.</summary>
    internal void Begin(in Preamble preamble, string file)
    {
        if (_identity is null)
        {
            _identity = preamble.Identity;
            HardState = preamble.HardState;
            Mark = preamble.Mark;
            BaseIndex = preamble.LastIndex;
            BaseTerm = preamble.LastTerm;
        }
        else if (
            preamble.Identity != _identity
            || preamble.LastIndex != LastIndex
            || preamble.LastTerm != LastTerm
            || preamble.HardState != HardState
        )
        {
            throw new LogCorruptedException(
                file,
                FileHeader.Size,
                $"this segment continues the log of {preamble.Identity} after entry {preamble.LastTerm}/{preamble.LastIndex}, but the "
                    + "previous segment "
                    + $"belongs to {_identity} and ends at {LastTerm}/{LastIndex}"
            );
        }
    }

    internal void Batch(ArraySegment<byte> body, string file, long offset)
    {
        _batch.Clear();
        HardState? hard = BatchCodec.Read(body, _batch, file, offset);
        if (_batch.Count > 0)
        {
            Put(file, offset);
        }

        HardState = hard ?? HardState;
        if (HardState.Commit > LastIndex)
        {
            throw new LogCorruptedException(
                file,
                offset,
                $"entry {HardState.Commit} is marked as committed, but the log ends at {LastIndex}"
            );
        }
    }

    internal void ApplyMark(in SnapshotMark mark, string file, long offset)
    {
        if (mark.Replaces)
        {
            _entries.Clear();
            BaseIndex = mark.Index;
            BaseTerm = mark.Term;
        }
        else if (mark.Index > LastIndex)
        {
            throw new LogCorruptedException(file, offset, $"a snapshot ends at entry {mark.Index}, but the log ends at {LastIndex}");
        }

        Mark = mark;
    }

    /// <summary>Returns an entry's term, or 0 if unknown.</summary>
    internal ulong TermOf(ulong index)
    {
        if (index == BaseIndex)
        {
            return BaseTerm;
        }

        if (index > BaseIndex && index <= LastIndex)
        {
            return _entries[(int)(index - BaseIndex - 1)].Term;
        }

        return 0;
    }

    private void Put(string file, long offset)
    {
        ulong first = _batch[0].Index;
        if (first > LastIndex + 1)
        {
            throw new LogCorruptedException(file, offset, $"entry {first} follows entry {LastIndex}");
        }

        if (first <= BaseIndex)
        {
            // This batch overwrites entries from segments that have since been deleted. A snapshot covers everything before it.
            _entries.Clear();
            BaseIndex = first - 1;
            BaseTerm = 0;
        }
        else
        {
            CollectionsMarshal.SetCount(_entries, (int)(first - BaseIndex - 1));
        }

        _entries.AddRange(_batch);
    }
}
