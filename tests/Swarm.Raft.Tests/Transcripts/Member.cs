// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Transcripts;

/// <summary>A <see cref="RawNode"/> and the contents of its disk, which are all that survives a restart.</summary>
internal sealed class Member
{
    private readonly List<LogEntry> _log = [];
    private readonly Dictionary<ulong, LogEntry[]> _states;
    private readonly Queue<Ready> _writing = new();
    private readonly Queue<LogEntry> _unapplied = new();
    private HardState _hard;
    private SnapshotMetadata _snapshot;

    /// <summary>Creates a member of a new group. With an empty configuration, it can be added to a group later.</summary>
    /// <param name="members">The initial configuration.</param>
    /// <param name="states">The contents of every member's snapshots: all entries up to the snapshot index.</param>
    internal Member(RaftOptions options, ConfState members, Dictionary<ulong, LogEntry[]> states)
    {
        Options = options;
        _states = states;
        _snapshot = new SnapshotMetadata(0, 0, members);
        Node = Start();
    }

    internal RaftOptions Options { get; }

    internal RawNode Node { get; private set; }

    internal bool Stopped { get; private set; }

    /// <summary>True if committed entries wait until the test applies them.</summary>
    internal bool HoldsApplying { get; set; }

    /// <summary>All entries applied since the beginning of the log.</summary>
    internal List<LogEntry> Applied { get; private set; } = [];

    internal IReadOnlyList<LogEntry> Log => _log;

    internal HardState Hard => _hard;

    internal SnapshotMetadata Snapshot => _snapshot;

    internal int Writing => _writing.Count;

    internal void Stop() => Stopped = true;

    /// <summary>Restarts from disk. Unwritten data is lost, and so is applied state that isn't in the snapshot.</summary>
    internal void Restart()
    {
        Stopped = false;
        _writing.Clear();
        _unapplied.Clear();
        Applied = [.. Applied.Take((int)_snapshot.Index)];
        Node = Start();
    }

    /// <summary>Replaces the contents of the disk and restarts from it.</summary>
    internal void Replace(HardState hard, IReadOnlyList<LogEntry> log)
    {
        _log.Clear();
        _log.AddRange(log);
        _hard = hard;
        Restart();
    }

    /// <summary>Takes the pending work without persisting it.</summary>
    internal Ready Take()
    {
        Ready ready = Node.TakeReady();
        _writing.Enqueue(ready);
        return ready;
    }

    /// <summary>Persists the oldest <see cref="Ready"/> and applies its committed entries.</summary>
    internal (Ready Ready, RaftMessage[] Promises) Write()
    {
        Ready ready = _writing.Dequeue();
        RaftMessage[] promises = ready.MessagesAfterPersist.ToArray();
        if (ready.Snapshot is { } snapshot)
        {
            _log.Clear();
            _unapplied.Clear();
            _snapshot = snapshot;
            Applied = [.. _states[snapshot.Index]];
        }

        foreach (LogEntry entry in ready.Entries.Span)
        {
            int at = _log.FindIndex(e => e.Index >= entry.Index);
            if (at >= 0)
            {
                _log.RemoveRange(at, _log.Count - at);
            }

            _log.Add(entry);
        }

        _hard = ready.HardState ?? _hard;
        Node.Persisted(ready);
        foreach (LogEntry entry in ready.Committed.Span)
        {
            if (entry.Index > _snapshot.Index)
            {
                _unapplied.Enqueue(entry);
            }
        }

        if (!HoldsApplying)
        {
            Apply();
        }

        return (ready, promises);
    }

    internal void Apply()
    {
        while (_unapplied.TryDequeue(out LogEntry entry))
        {
            Applied.Add(entry);
            if (entry.Type != EntryType.Normal)
            {
                Node.ApplyConfChange(entry);
            }

            Node.Applied(entry.Index);
        }
    }

    internal void Compact(ulong index, ulong keepFrom)
    {
        var snapshot = new SnapshotMetadata(index, Applied[(int)index - 1].Term, Node.Configuration);
        Node.Compact(snapshot, keepFrom);
        _snapshot = snapshot;
        _states[index] = [.. Applied.Take((int)index)];
        _log.RemoveAll(entry => entry.Index < keepFrom);
    }

    private RawNode Start() =>
        new(
            Options,
            new RaftInitialState
            {
                HardState = _hard,
                Snapshot = _snapshot,
                Entries = _log.ToArray(),
            }
        );
}
