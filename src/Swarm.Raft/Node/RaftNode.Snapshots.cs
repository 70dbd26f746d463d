// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Creates snapshots of this member's state when they are due, and receives snapshots from the leader.</summary>
public sealed partial class RaftNode
{
    private long _snapshotEntries;
    private long _keepEntries;
    private ulong _snapshotIndex;
    private long _bytesSinceSnapshot;
    private bool _snapshotInProgress;
    private bool _snapshotRequired;
    private bool _snapshotRequested;

    /// <summary>Starts to receive a snapshot from the leader. The content is written to a separate file.</summary>
    /// <param name="message">The message, of type MsgSnap.</param>
    /// <returns>The object that receives the content. Several snapshots can be received at the same time.</returns>
    /// <exception cref="ArgumentException">The message has another type.</exception>
    /// <exception cref="RaftException">The member has stopped.</exception>
    /// <exception cref="IOException">The disk failed.</exception>
    public RaftIncomingSnapshot BeginSnapshot(in RaftMessage message)
    {
        if (message is not { Type: MessageType.MsgSnap, Snapshot: { } snapshot })
        {
            throw new ArgumentException("the message contains no snapshot.", nameof(message));
        }

        // A snapshot that this member no longer needs also gets a response. So the leader learns which entries this member has.
        if (IsStopped)
        {
            throw new RaftException(RaftErrorCode.Stopped);
        }

        try
        {
            return new RaftIncomingSnapshot(this, message, snapshot.Index > Volatile.Read(ref _committed) ? _storage.CreateSnapshot(snapshot) : null);
        }
        catch (IOException e)
        {
            // Stop here: a member that only receives snapshots, such as a learner far behind, does not use its disk elsewhere.
            Stop(e);
            throw;
        }
    }

    /// <summary>
    /// Requests a snapshot of this member's state, even if none is due. Use it for a key rotation, or before a stop. Returns immediately.
    /// Thread-safe.
    /// </summary>
    public void TakeSnapshot()
    {
        if (!IsStopped)
        {
            PostApply(new ApplyWork { SnapshotNow = true });
        }
    }

    /// <summary>
    /// Changes when a snapshot is due, and how many entries before it are kept. The limits in bytes do not change
    /// (<see cref="RaftNodeOptions.SnapshotBytes"/>, <see cref="RaftNodeOptions.KeepBytes"/>). The new values are used from the next
    /// applied entry on. Thread-safe.
    /// </summary>
    /// <param name="entries">Replaces <see cref="RaftNodeOptions.SnapshotEntries"/>: at least 1.</param>
    /// <param name="keepEntries">Replaces <see cref="RaftNodeOptions.KeepEntries"/>: 0 or more.</param>
    public void SetSnapshots(long entries, long keepEntries)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(entries, 1);
        ArgumentOutOfRangeException.ThrowIfNegative(keepEntries);
        Volatile.Write(ref _snapshotEntries, entries);
        Volatile.Write(ref _keepEntries, keepEntries);
    }

    private void Restore(SnapshotMetadata snapshot)
    {
        // The members must be known before the change is reported, as for a membership change.
        _members = snapshot.Configuration;
        using (Stream content = _storage.OpenSnapshot(snapshot)
            ?? throw new InvalidDataException($"the snapshot with the last entry {snapshot.Index} of term {snapshot.Term} does not exist."))
        {
            _machine.Restore(snapshot, content);
        }

        _appliedTerm = snapshot.Term;
        _snapshotIndex = snapshot.Index;
        _bytesSinceSnapshot = 0;
        Volatile.Write(ref _appliedIndex, snapshot.Index);
        for (int i = _firstProposed; i < _proposed.Count; i++)
        {
            if (_proposed[i].Index > snapshot.Index)
            {
                break;
            }

            Reject(_proposed[i], RaftErrorCode.OutcomeUnknown);
            _proposed[i] = null!;
            _firstProposed = i + 1;
        }

        CompleteReads();
    }

    private void CountBytes(ReadOnlySpan<LogEntry> entries)
    {
        foreach (ref readonly LogEntry entry in entries)
        {
            _bytesSinceSnapshot += entry.Size;
        }
    }

    private void SnapshotIfDue()
    {
        bool due = _snapshotRequired || (long)(_appliedIndex - _snapshotIndex) >= Volatile.Read(ref _snapshotEntries)
            || _bytesSinceSnapshot >= _options.SnapshotBytes;
        if (!due || _snapshotInProgress || _appliedIndex == 0)
        {
            return;
        }

        _snapshotInProgress = true;
        _snapshotRequired = false;
        _snapshotIndex = _appliedIndex;
        _bytesSinceSnapshot = 0;
        var snapshot = new SnapshotMetadata(_appliedIndex, _appliedTerm, _members);
        _machine.Snapshot(source => _workQueues.Snapshots.Post(() => WriteSnapshot(snapshot, source)));
    }

    private void WriteSnapshot(SnapshotMetadata snapshot, IRaftSnapshotSource source)
    {
        long started = _time.GetTimestamp();
        try
        {
            using (source)
            {
                using IRaftSnapshotWriter writer = _storage.CreateSnapshot(snapshot);
                source.WriteTo(writer.Content, _stopping.Token);
                writer.Commit();
            }
        }
        catch (OperationCanceledException)
        {
            return;
        }
#pragma warning disable CA1031 // Stop on any error: without snapshots, the log grows without limit.
        catch (Exception e)
#pragma warning restore CA1031
        {
            Stop(e);
            return;
        }

        RecordTime(RaftMeter.SnapshotDuration, started);
        Call(() => Compact(snapshot));
    }

    private void Compact(SnapshotMetadata snapshot)
    {
        // In the meantime, the leader may have sent a newer snapshot.
        if (snapshot.Index >= _node.SnapshotIndex)
        {
            ulong keepFrom = _node.KeepFrom(snapshot.Index, Volatile.Read(ref _keepEntries), _options.KeepBytes);
            _node.Compact(snapshot, keepFrom);
            lock (_gate)
            {
                _compactTo = keepFrom;
            }

            PostWrite(default);
        }

        _snapshotRequested = false;
        PostApply(new ApplyWork { SnapshotDone = true });
    }
}
