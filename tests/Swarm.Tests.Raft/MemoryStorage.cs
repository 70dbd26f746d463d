// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft;

namespace Swarm.Tests;

/// <summary>In-memory Raft storage with fault injection. Writes are durable immediately.</summary>
internal sealed class MemoryStorage : IRaftStorage, IMemberStorage
{
    private readonly List<LogEntry> _entries = [];
    private readonly Dictionary<(ulong, ulong), byte[]> _snapshots = [];
    private SnapshotMetadata _snapshot = SnapshotMetadata.None;
    private HardState _hard;

    public Exception? Failure { get; set; }

    public int Writes { get; private set; }

    public int EntryCount => _entries.Count;

    public ulong SnapshotIndex => _snapshot.Index;

    public static MemoryStorage Of(RaftInitialState state)
    {
        var storage = new MemoryStorage { _hard = state.HardState, _snapshot = state.Snapshot };
        storage._entries.AddRange(state.Entries.ToArray());
        return storage;
    }

    IRaftStorage IMemberStorage.Open(out RaftInitialState state)
    {
        state = Recover();
        return this;
    }

    void IMemberStorage.Crash() { }

    public RaftInitialState Recover() =>
        new()
        {
            HardState = _hard,
            Snapshot = _snapshot,
            Entries = _entries.ToArray(),
        };

    public void Write(ReadOnlySpan<Ready> batches)
    {
        ThrowIfFailing();
        Writes++;
        foreach (ref readonly Ready batch in batches)
        {
            if (batch.Entries.Length > 0)
            {
                ulong first = batch.Entries.Span[0].Index;
                _entries.RemoveAll(entry => entry.Index >= first);
                _entries.AddRange(batch.Entries.ToArray());
            }

            _hard = batch.HardState ?? _hard;
        }
    }

    public IRaftSnapshotWriter CreateSnapshot(SnapshotMetadata snapshot)
    {
        ThrowIfFailing();
        return new Writer(this, snapshot);
    }

    public void InstallSnapshot(SnapshotMetadata snapshot, HardState? hardState)
    {
        ThrowIfFailing();
        Assert.True(_snapshots.ContainsKey((snapshot.Index, snapshot.Term)));
        _entries.Clear();
        _snapshot = snapshot;
        _hard = hardState ?? _hard;
    }

    public Stream? OpenSnapshot(SnapshotMetadata snapshot) =>
        _snapshots.TryGetValue((snapshot.Index, snapshot.Term), out byte[]? content) ? new MemoryStream(content) : null;

    public void Compact(ulong keepFrom)
    {
        ThrowIfFailing();
        SnapshotMetadata newest = _localSnapshot ?? _snapshot;
        if (newest.Index > _snapshot.Index)
        {
            _snapshot = newest;
        }

        _entries.RemoveAll(entry => entry.Index < keepFrom);
        foreach ((ulong, ulong) old in _snapshots.Keys.Where(key => key.Item1 < _snapshot.Index).ToArray())
        {
            _snapshots.Remove(old);
        }
    }

    private SnapshotMetadata? _localSnapshot;

    /// <summary>
    /// Commits a snapshot. One that matches no log entry came from the leader and must not be used for recovery until it is installed.
    /// </summary>
    private void Committed(SnapshotMetadata snapshot, byte[] content)
    {
        ThrowIfFailing();
        _snapshots[(snapshot.Index, snapshot.Term)] = content;
        if (_entries.Any(entry => entry.Index == snapshot.Index && entry.Term == snapshot.Term))
        {
            _localSnapshot = snapshot;
        }
    }

    private void ThrowIfFailing()
    {
        if (Failure is { } failure)
        {
            throw failure;
        }
    }

    private sealed class Writer(MemoryStorage storage, SnapshotMetadata snapshot) : IRaftSnapshotWriter
    {
        private readonly MemoryStream _content = new();

        public Stream Content => _content;

        public void Commit() => storage.Committed(snapshot, _content.ToArray());

        public void Dispose() => _content.Dispose();
    }
}
