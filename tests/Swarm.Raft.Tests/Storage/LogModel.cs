// SPDX-License-Identifier: Apache-2.0

namespace Swarm.Raft.Tests.Storage;

/// <summary>
/// An in-memory model of the states that a disk may recover. It records the state at every point where a write can be interrupted. After a
/// crash, the disk must recover the last durable state or a later one.
/// </summary>
internal sealed class LogModel
{
    private readonly List<State> _possible = [new State(default, 0, 0, 1, [])];

    /// <summary>
    /// An immutable state. The entries start at index 1 and include all entries that the log ever had at these positions. Entries before
    /// KeepFrom are ignored.
    /// </summary>
    internal sealed record State(HardState Hard, ulong Snapshot, ulong SnapshotTerm, ulong KeepFrom, LogEntry[] Entries)
    {
        internal ulong LastIndex => Math.Max((ulong)Entries.Length, Snapshot);

        /// <summary>Returns the first difference from a recovered state, or null.</summary>
        internal string? Differs(RaftInitialState read)
        {
            if (read.HardState != Hard)
            {
                return $"hard state {read.HardState} instead of {Hard}";
            }

            if (read.Snapshot.Index != Snapshot || read.Snapshot.Term != SnapshotTerm)
            {
                return $"snapshot {read.Snapshot}, not {SnapshotTerm}/{Snapshot}";
            }

            ReadOnlySpan<LogEntry> kept = Entries.AsSpan((int)Math.Min(KeepFrom - 1, (ulong)Entries.Length));
            ReadOnlySpan<LogEntry> entries = read.Entries.Span;
            if (entries.Length != kept.Length)
            {
                return $"{entries.Length} entries instead of {kept.Length} from {KeepFrom} on";
            }

            for (int i = 0; i < kept.Length; i++)
            {
                if (
                    entries[i].Index != kept[i].Index
                    || entries[i].Term != kept[i].Term
                    || !entries[i].Data.Span.SequenceEqual(kept[i].Data.Span)
                )
                {
                    return $"entry {entries[i]}, not {kept[i]}";
                }
            }

            return null;
        }
    }

    internal State Last => _possible[^1];

    internal void Wrote(ReadOnlySpan<LogEntry> entries, HardState? hard)
    {
        Voted(hard);
        for (int i = 1; i <= entries.Length; i++)
        {
            ulong before = entries[0].Index - 1;
            Add(Last with { Entries = [.. Base((int)before), .. entries[..i]] });
        }

        if (hard is { } h)
        {
            Add(Last with { Hard = h });
        }
    }

    internal void Took(ulong index, ulong term, ulong keepFrom) =>
        Add(Last with { Snapshot = index, SnapshotTerm = term, KeepFrom = keepFrom });

    /// <summary>Records that the term and vote are written before the entries, and the commit index after them.</summary>
    internal void Voted(HardState? hard)
    {
        if (hard is { } h)
        {
            Add(Last with { Hard = h with { Commit = Last.Hard.Commit } });
        }
    }

    internal void Installed(ulong index, ulong term)
    {
        // This log never had entries at these positions.
        var entries = new LogEntry[index];
        Add(Last with { Snapshot = index, SnapshotTerm = term, KeepFrom = index + 1, Entries = entries });
    }

    /// <summary>Records that all data is durable.</summary>
    internal void Synced() => _possible.RemoveRange(0, _possible.Count - 1);

    /// <summary>Checks the state recovered after a crash, which is durable from then on.</summary>
    internal void Recovered(RaftInitialState read)
    {
        State? found = _possible.Find(s => s.Differs(read) is null);
        Assert.True(
            found is not null,
            $"{_possible.Count} states possible; newest: {Last.Differs(read)}; oldest: {_possible[0].Differs(read)}"
        );
        _possible.Clear();
        _possible.Add(found);
    }

    private ReadOnlySpan<LogEntry> Base(int count) => Last.Entries.AsSpan(0, count);

    private void Add(State state) => _possible.Add(state);
}
