// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// Adapts a <see cref="RaftDisk"/> for use by a <see cref="RaftNode"/>, optionally running <see cref="RaftDisk.Maintain"/> on a separate
/// queue to keep it off the write path. The caller must dispose the disk after disposing the member.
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
    /// <param name="maintenance">
    /// A queue for blocking maintenance work, such as <see cref="RaftWorkQueues.Snapshots"/>, or null to do it on demand on the write
    /// queue.
    /// </param>
    /// <param name="writing">
    /// The member's write queue (<see cref="RaftWorkQueues.Storage"/>). Required only for key rotation (<see cref="BeginRotation"/>).
    /// </param>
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
        // Cap the commit index, because it may cover entries that have not been written yet.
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
        // This cannot pick a snapshot that just arrived from the leader, because its entries are not yet committed locally.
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
        // Take one step at a time, or a busy log's constant maintenance would starve the snapshots on this queue.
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
            // The disk has failed. The next write will report the error.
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
    /// Occurs on the write queue when a key rotation needs a snapshot. The handler should call <see cref="RaftNode.TakeSnapshot"/>.
    /// </summary>
    public event EventHandler? SnapshotRequired;

    /// <summary>
    /// Occurs on the write queue once all stored data is encrypted with the current key. Keys not listed in <see cref="KeysInUse"/> can
    /// then be removed from the cipher.
    /// </summary>
    public event EventHandler? RotationCompleted;

    /// <summary>Gets the keys in use when <see cref="RotationCompleted"/> was last raised, or an empty list if it has not been.</summary>
    public IReadOnlyList<uint> KeysInUse { get; private set; } = [];

    /// <summary>
    /// Starts a key rotation (<see cref="RaftDisk.Rotate"/>) and requests the snapshot that completes it. Call this after changing the
    /// cipher's current key, and at startup to resume an interrupted rotation. This method is thread-safe and returns immediately.
    /// </summary>
    /// <exception cref="InvalidOperationException">No write queue was passed to the constructor.</exception>
    public void BeginRotation()
    {
        IRaftWorkQueue writing = _writing
            ?? throw new InvalidOperationException("To rotate keys, pass the write queue to the RaftDiskStorage constructor.");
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

        // Wait for the last entries to commit, because a snapshot can cover only committed entries.
        if (_disk.RotationSnapshotIndex is { } last)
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
            // There is no maintenance queue, so delete obsolete files inline.
        }

        if (_disk.KeysInUse() is { Count: 1 } keys)
        {
            _rotation = Rotation.None;
            KeysInUse = keys;
            RotationCompleted?.Invoke(this, EventArgs.Empty);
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
                // The disk has failed. The next write will report the error.
            }
            catch (ObjectDisposedException)
            {
                // The member has stopped.
            }
        };

    private enum Rotation
    {
        None,

        /// <summary>New writes use the new key, but old data remains on disk.</summary>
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
