// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// Schedules and writes a <see cref="RaftNode"/>'s snapshots, one at a time, and compacts the log afterward. A snapshot is taken when:
/// <list type="bullet">
/// <item>The applied bytes reach both <see cref="RaftNodeOptions.SnapshotBytes"/> and the last snapshot's size.</item>
/// <item><see cref="RaftNodeOptions.SnapshotEntries"/> entries have been applied, unless they are small relative to the last snapshot
/// (thesis §5.1.2).</item>
/// <item>A follower needs a snapshot, but the latest one predates that follower or is unreadable.</item>
/// <item>The application calls <see cref="RaftNode.TakeSnapshot"/>, for example to rotate keys.</item>
/// </list>
/// Applications that use <see cref="RawNode"/> directly call <see cref="Storage.RaftDisk.IsSnapshotDue"/> instead.
/// </summary>
internal sealed class SnapshotSchedule(RaftNode node, RawNode core, IRaftStorage storage, IRaftStateMachine machine, ulong lastIndex)
{
    private const int ExpansionFactor = 4;

    // Below this size, a snapshot costs no more than a few log writes.
    private const long LargeSnapshotBytes = 1024 * 1024;

    private long _lastBytes;

    // Any thread can change the limits.
    private long _maxEntries = node.Options.SnapshotEntries;
    private long _keepEntries = node.Options.KeepEntries;

    // Only the apply queue uses these fields.
    private ulong _lastIndex = lastIndex;
    private long _bytesSinceLast;
    private bool _isRequired;
    private bool _isInProgress;

    // Only the decide queue uses this field.
    private bool _isRequestedForFollower;

    // The log grows by this much between snapshots, which keeps their cost proportional to it. Twice as much again is retained for a
    // follower: it starts up to one interval behind, and loses less than another during the transfer if its link outpaces the writes.
    private long ScaledBytes
    {
        get
        {
            long lastBytes = Volatile.Read(ref _lastBytes);
            return lastBytes < LargeSnapshotBytes ? 0 : Math.Min(lastBytes, node.Options.MaxLogBytes / 3);
        }
    }

    private long IntervalBytes => Math.Max(node.Options.SnapshotBytes, ScaledBytes);

    private long CatchUpBytes => Math.Min(2 * ScaledBytes, node.Options.MaxLogBytes - IntervalBytes);

    internal void SetLastSize(long bytes) => Volatile.Write(ref _lastBytes, bytes);

    internal void SetLimits(long entries, long keepEntries)
    {
        Volatile.Write(ref _maxEntries, entries);
        Volatile.Write(ref _keepEntries, keepEntries);
    }

    /// <summary>Requests a snapshot, even if none is due. Thread-safe.</summary>
    internal void Request() => node.Applying.Post(new ApplyWork { SnapshotNow = true });

    /// <summary>Requests a snapshot if the latest one predates a member that needs it. Runs on the decide queue.</summary>
    internal void TakeIfFollowerNeedsOne()
    {
        if (core.SnapshotRequired && !_isRequestedForFollower)
        {
            _isRequestedForFollower = true;
            Request();
        }
    }

    /// <summary>Opens a snapshot to send to a follower, and requests a new one if it is corrupt or missing. Thread-safe.</summary>
    internal Stream? OpenForFollower(SnapshotMetadata snapshot)
    {
        Stream? content = null;
        try
        {
            content = storage.OpenSnapshot(snapshot);
            return content is null ? null : new ObservedStream(content, Replace);
        }
        finally
        {
            if (content is null)
            {
                Replace();
            }
        }

        void Replace() =>
            node.Inbox.Call(() =>
            {
                if (core.SnapshotIndex == snapshot.Index && !_isRequestedForFollower)
                {
                    _isRequestedForFollower = true;
                    Request();
                }
            });
    }

    internal void OnApplied(ReadOnlySpan<LogEntry> entries)
    {
        _bytesSinceLast += LogEntry.SizeOf(entries);
        TakeIfDue();
    }

    internal void OnRequested()
    {
        _isRequired = true;
        TakeIfDue();
    }

    internal void OnDone()
    {
        _isInProgress = false;
        TakeIfDue();
    }

    /// <summary>Resets the counters after a snapshot is restored or taken.</summary>
    internal void CountFrom(ulong index)
    {
        _lastIndex = index;
        _bytesSinceLast = 0;
    }

    private void TakeIfDue()
    {
        ulong applied = node.AppliedIndex;
        long lastBytes = Volatile.Read(ref _lastBytes);
        bool isWorthIt = lastBytes < LargeSnapshotBytes || _bytesSinceLast >= ExpansionFactor * lastBytes;
        bool isDue =
            _isRequired
            || _bytesSinceLast >= IntervalBytes
            || (isWorthIt && (long)(applied - _lastIndex) >= Volatile.Read(ref _maxEntries));
        if (isDue && !_isInProgress && applied != 0)
        {
            Take(new SnapshotMetadata(applied, node.Applying.AppliedTerm, node.Members));
        }
    }

    private void Take(SnapshotMetadata snapshot)
    {
        _isInProgress = true;
        _isRequired = false;
        CountFrom(snapshot.Index);
        machine.Snapshot(source => node.WorkQueues.Snapshots.Post(() => Write(snapshot, source)));
    }

    private void Write(SnapshotMetadata snapshot, IRaftSnapshotSource source)
    {
        long started = node.Time.GetTimestamp();
        try
        {
            using (source)
            {
                using IRaftSnapshotWriter writer = storage.CreateSnapshot(snapshot);
                using var content = new CountingStream(writer.Content, CancellationToken.None);
                source.WriteTo(content, node.Stopping);
                writer.Commit();
                SetLastSize(content.Position);
            }
        }
        catch (OperationCanceledException) when (node.Stopping.IsCancellationRequested)
        {
            return;
        }
#pragma warning disable CA1031 // Stop on any error: without snapshots, the log grows without limit.
        catch (Exception e)
#pragma warning restore CA1031
        {
            node.Stop(e);
            return;
        }

        node.RecordTime(RaftMeter.SnapshotDuration, started);
        node.Inbox.Call(() => Compact(snapshot));
    }

    private void Compact(SnapshotMetadata snapshot)
    {
        // In the meantime, the leader may have sent a newer snapshot.
        if (snapshot.Index >= core.SnapshotIndex)
        {
            ulong keepFrom = core.KeepFrom(snapshot.Index, Volatile.Read(ref _keepEntries), node.Options.KeepBytes);
            keepFrom = Math.Min(keepFrom, core.GetFirstIndexNeededByFollowers(snapshot.Index, CatchUpBytes));
            core.Compact(snapshot, keepFrom);
            node.Writing.PostCompaction(keepFrom);
        }

        _isRequestedForFollower = false;
        node.Applying.Post(new ApplyWork { SnapshotDone = true });
    }
}
