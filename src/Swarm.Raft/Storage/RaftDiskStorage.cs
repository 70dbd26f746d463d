// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// Connects a <see cref="RaftDisk"/> with a <see cref="RaftNode"/>. The caller disposes the disk, after the member. A separate work queue
/// can do the maintenance (<see cref="RaftDisk.Maintain"/>), so that the log never waits for it.
/// </summary>
public sealed class RaftDiskStorage : IRaftStorage
{
    private readonly RaftDisk _disk;
    private readonly IRaftWorkQueue? _maintenance;
    private readonly IRaftWorkQueue? _writing;
    private long _bytesOnDisk;
    private int _maintaining;

    // Only the write queue changes this field.
    private volatile Rotation _rotation;

    /// <summary>Creates the storage.</summary>
    /// <param name="maintenance">A work queue that can block, for example <see cref="RaftWorkQueues.Snapshots"/>. Null: the write queue does
    /// the maintenance when it is necessary.</param>
    /// <param name="writing">The write queue of the member (<see cref="RaftWorkQueues.Writing"/>). Key rotation needs it
    /// (<see cref="RotateSoon"/>). Null: no key rotation.</param>
    public RaftDiskStorage(RaftDisk disk, IRaftWorkQueue? maintenance = null, IRaftWorkQueue? writing = null)
    {
        ArgumentNullException.ThrowIfNull(disk);
        _disk = disk;
        _maintenance = maintenance;
        _writing = writing;
        _bytesOnDisk = disk.BytesOnDisk;
    }

    /// <inheritdoc/>
    public long? BytesOnDisk => Volatile.Read(ref _bytesOnDisk);

    /// <inheritdoc/>
    public void Write(ReadOnlySpan<Ready> batches)
    {
        bool mustSync = false;
        foreach (ref readonly Ready batch in batches)
        {
            _disk.Write(batch.Entries.Span, batch.HardState);
            mustSync |= batch.MustSync;
        }

        if (mustSync)
        {
            _disk.Sync();
        }

        if (RaftMeter.DiskSize.Enabled)
        {
            Volatile.Write(ref _bytesOnDisk, _disk.BytesOnDisk);
        }

        ScheduleMaintenance();
        ContinueRotation();
    }

    /// <inheritdoc/>
    public IRaftSnapshotWriter CreateSnapshot(SnapshotMetadata snapshot) => new Writer(_disk.BeginSnapshot(snapshot));

    /// <inheritdoc/>
    public void InstallSnapshot(SnapshotMetadata snapshot, HardState? hardState)
    {
        // The hard state may include the commit of later entries. These entries are written next.
        HardState? now = hardState is { } hard ? hard with { Commit = Math.Min(hard.Commit, snapshot.Index) } : null;
        _disk.Append(
            new Ready
            {
                Snapshot = snapshot,
                HardState = now,
                MustSync = true,
            }
        );
        ScheduleMaintenance();
    }

    /// <inheritdoc/>
    public Stream? OpenSnapshot(SnapshotMetadata snapshot) => _disk.OpenSnapshot(snapshot);

    /// <inheritdoc/>
    public void Compact(ulong keepFrom)
    {
        // This is not a snapshot that just arrived from the leader: such a snapshot contains entries that are not committed here yet.
        if (_disk.NewestUnused() is { } snapshot)
        {
            _disk.UseSnapshot(snapshot, keepFrom);
            _rotation = _rotation == Rotation.SnapshotRequested ? Rotation.Started : _rotation;
            ScheduleMaintenance();
            ContinueRotation();
        }
    }

    private void ScheduleMaintenance()
    {
        if (_maintenance is not null && _disk.HasPendingMaintenance && Interlocked.Exchange(ref _maintaining, 1) == 0)
        {
            _maintenance.Post(Maintain);
        }
    }

    private void Maintain()
    {
        // Do only a small amount at a time: snapshots wait in the same queue, and a busy log always needs more maintenance.
        try
        {
            if (_disk.Maintain())
            {
                _maintenance!.Post(Maintain);
                return;
            }
        }
        catch (LogIOException)
        {
            // The disk has stopped. The next write reports the reason.
        }
        catch (ObjectDisposedException)
        {
            // The member has stopped.
        }

        Volatile.Write(ref _maintaining, 0);
        if (_rotation != Rotation.None)
        {
            _writing!.Post(IgnoreStopped(ContinueRotation));
        }
    }

    /// <summary>
    /// Occurs when a key rotation needs a snapshot. Call <see cref="RaftNode.TakeSnapshot"/> then. Raised in the write queue.
    /// </summary>
    public event EventHandler? SnapshotRequired;

    /// <summary>
    /// Occurs when all data on the disk is encrypted with the current key. Older keys can then be removed from the cipher.
    /// <see cref="KeysInUse"/> contains the keys that are still needed. Raised in the write queue.
    /// </summary>
    public event EventHandler? RotationEnded;

    /// <summary>Gets the keys that were in use when <see cref="RotationEnded"/> was last raised. Empty before that.</summary>
    public IReadOnlyList<uint> KeysInUse { get; private set; } = [];

    /// <summary>
    /// Starts a key rotation (<see cref="RaftDisk.Rotate"/>) and requests the snapshot that completes it. Call this method when the cipher
    /// has a new current key, and after a start during an unfinished rotation. Returns immediately. Thread-safe.
    /// </summary>
    /// <exception cref="InvalidOperationException">The constructor did not get the write queue.</exception>
    public void RotateSoon()
    {
        IRaftWorkQueue writing = _writing
            ?? throw new InvalidOperationException("To change keys, pass the write queue to the constructor of RaftDiskStorage.");
        writing.Post(
            IgnoreStopped(() =>
            {
                _disk.Rotate();
                _rotation = Rotation.Started;
                ScheduleMaintenance();
                ContinueRotation();
            })
        );
    }

    private void ContinueRotation()
    {
        if (_rotation == Rotation.None)
        {
            return;
        }

        // A snapshot can contain only committed entries. The last entries of a leader may not be committed yet.
        if (_disk.WaitsForSnapshotOf is { } last)
        {
            if (_rotation == Rotation.Started && _disk.HardState.Commit >= last)
            {
                _rotation = Rotation.SnapshotRequested;
                SnapshotRequired?.Invoke(this, EventArgs.Empty);
            }

            return;
        }

        while (_maintenance is null && _disk.Maintain())
        {
            // There is no maintenance queue, so delete the unnecessary files here.
        }

        if (_disk.KeysInUse() is { Count: 1 } keys)
        {
            _rotation = Rotation.None;
            KeysInUse = keys;
            RotationEnded?.Invoke(this, EventArgs.Empty);
        }
    }

    private static Action IgnoreStopped(Action work) =>
        () =>
        {
            try
            {
                work();
            }
            catch (LogIOException)
            {
                // The disk has stopped. The next write reports the reason.
            }
            catch (ObjectDisposedException)
            {
                // The member has stopped.
            }
        };

    private enum Rotation
    {
        None,

        /// <summary>New data has the new key. Old data is still on the disk.</summary>
        Started,

        /// <summary>The snapshot that replaces the old data was requested.</summary>
        SnapshotRequested,
    }

    private sealed class Writer(SnapshotWriteStream stream) : IRaftSnapshotWriter
    {
        public Stream Content => stream;

        public void Commit() => stream.Complete();

        public void Dispose() => stream.Dispose();
    }
}
