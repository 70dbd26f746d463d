// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <content>Snapshots and key rotation.</content>
public sealed partial class RaftDisk
{
    /// <summary>Opens a stopped member's snapshot, for use by offline tools.</summary>
    /// <param name="options">The options, as for <see cref="Open"/>.</param>
    /// <param name="snapshot">The snapshot metadata returned by <see cref="Inspect"/>.</param>
    public static SnapshotReadStream OpenSnapshot(RaftDiskOptions options, SnapshotMetadata snapshot)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(snapshot);
        options.Validate();
        return ReadSnapshotFile(options.Directory, snapshot, options.Cipher ?? NoCipher.Instance, options.FileSystem);
    }

    /// <summary>
    /// Returns whether the application should take a snapshot, because a threshold has been reached
    /// (<see cref="RaftDiskOptions.SnapshotEntries"/>, <see cref="RaftDiskOptions.SnapshotBytes"/>) or a key rotation needs one. After a
    /// snapshot of 1 MiB or more, the thresholds apply only once the log has grown by that size. Returns false while another snapshot is
    /// being written.
    /// </summary>
    /// <param name="applied">The index of the last applied entry.</param>
    /// <returns>True if the caller should call <see cref="BeginSnapshot"/>.</returns>
    public bool IsSnapshotDue(ulong applied)
    {
        ulong since = Volatile.Read(ref _marked);
        if (_snapshots.IsWriting)
        {
            return false;
        }

        if (applied >= Volatile.Read(ref _rotateAt))
        {
            return true;
        }

        if (applied <= since)
        {
            return false;
        }

        long bytes = _sizes.Bytes(since, applied);
        bool isTooEarly = _snapshots.Newest is { Bytes: >= 1024 * 1024 } last && bytes < last.Bytes;
        return !isTooEarly && (applied - since >= (ulong)_options.SnapshotEntries || bytes >= _options.SnapshotBytes);
    }

    /// <summary>
    /// Begins writing a snapshot, either taken locally or received from the leader. Several snapshots can be written concurrently.
    /// </summary>
    /// <param name="metadata">The snapshot metadata, with an index of at least 1.</param>
    /// <returns>A stream for the content. Call <see cref="SnapshotWriteStream.Complete"/> when finished.</returns>
    /// <exception cref="LogIOException">The disk failed during this call or an earlier one.</exception>
    public SnapshotWriteStream BeginSnapshot(SnapshotMetadata metadata)
    {
        ArgumentNullException.ThrowIfNull(metadata);
        ArgumentOutOfRangeException.ThrowIfZero(metadata.Index, nameof(metadata));
        ThrowIfStopped();
        return _snapshots.Begin(metadata);
    }

    /// <summary>
    /// Compacts the log to a local snapshot. Older snapshots and entries are deleted, except for entries retained for lagging members
    /// (<see cref="RaftDiskOptions.KeepEntries"/>, <see cref="RaftDiskOptions.KeepBytes"/>). If the leader has since sent a newer snapshot,
    /// this one is discarded instead.
    /// </summary>
    /// <param name="metadata">The metadata of a completed snapshot.</param>
    /// <returns>The first retained index. Pass it to <see cref="RawNode.Compact"/>.</returns>
    /// <exception cref="ArgumentException">The snapshot does not exist or is beyond the end of the log. Nothing was changed.</exception>
    /// <exception cref="LogIOException">The disk failed during this call or an earlier one.</exception>
    public ulong UseSnapshot(SnapshotMetadata metadata)
    {
        ArgumentNullException.ThrowIfNull(metadata);
        ulong tail = _sizes.KeepFrom(metadata.Index, _options.KeepEntries, _options.KeepBytes);
        return UseSnapshot(metadata, tail);
    }

    /// <summary>Like <see cref="UseSnapshot(SnapshotMetadata)"/>, but lets the caller choose which entries to retain.</summary>
    /// <param name="metadata">The metadata of a completed snapshot.</param>
    /// <param name="keepFrom">The first index to retain, capped at the snapshot index plus one.</param>
    /// <returns>
    /// The first retained index, which can exceed <paramref name="keepFrom"/> during a key rotation or if earlier entries were already
    /// deleted.
    /// </returns>
    /// <exception cref="ArgumentException">The snapshot does not exist or is beyond the end of the log. Nothing was changed.</exception>
    /// <exception cref="LogIOException">The disk failed during this call or an earlier one.</exception>
    public ulong UseSnapshot(SnapshotMetadata metadata, ulong keepFrom)
    {
        ArgumentNullException.ThrowIfNull(metadata);
        ThrowIfStopped();
        SnapshotMark old = _log.Mark;
        if (metadata.Index < old.Index)
        {
            DiscardSnapshot(metadata);
            return old.KeepFrom;
        }

        SnapshotFile file = FindComplete(metadata);
        if (metadata.Index > _log.LastIndex)
        {
            throw new ArgumentException(
                $"the snapshot ends at entry {metadata.Index}, but the log ends at {_log.LastIndex}.",
                nameof(metadata)
            );
        }

        keepFrom = Math.Max(Math.Min(keepFrom, metadata.Index + 1), old.KeepFrom);
        bool rotated = metadata.Index >= _rotateAt && file.KeyId == _log.Segments[^1].Keys[^1];
        if (rotated)
        {
            keepFrom = Math.Max(keepFrom, _rotateAt + 1);
            Volatile.Write(ref _rotateAt, ulong.MaxValue);
        }

        Mark(new SnapshotMark(metadata.Index, metadata.Term, keepFrom, false), null);
        _snapshots.Use(file);
        _hasUnused = true;
        _dropOld = _dropOld || rotated;
        Sync();
        return keepFrom;
    }

    /// <summary>Deletes a completed snapshot that is not needed, such as an obsolete one from the leader.</summary>
    /// <param name="metadata">The snapshot metadata.</param>
    /// <exception cref="LogIOException">The disk failed during this call or an earlier one.</exception>
    public void DiscardSnapshot(SnapshotMetadata metadata)
    {
        ArgumentNullException.ThrowIfNull(metadata);
        ThrowIfStopped();
        try
        {
            _snapshots.Discard(metadata, _deletions);
        }
        catch (LogIOException e)
        {
            Stop(e);
            throw;
        }
    }

    /// <summary>
    /// Opens the latest snapshot, to restore from it or send it to another member. The stream stays readable after the snapshot is
    /// superseded.
    /// </summary>
    /// <returns>The snapshot content, or null if there is no snapshot.</returns>
    /// <exception cref="LogCorruptedException">The snapshot is corrupt.</exception>
    /// <exception cref="LogIOException">The disk failed.</exception>
    public SnapshotReadStream? OpenSnapshot()
    {
        while (_snapshots.Newest is { } newest)
        {
            try
            {
                return new SnapshotReadStream(_files.Open(newest.Path, writable: false), _cipher);
            }
            catch (LogIOException e) when (e.IsMissing && _snapshots.Newest != newest)
            {
                // A newer snapshot has just replaced it.
            }
        }

        return null;
    }

    /// <summary>
    /// Opens a completed snapshot, even if the log does not reference it yet. The stream stays readable after the snapshot is superseded.
    /// </summary>
    /// <param name="metadata">The snapshot metadata.</param>
    /// <returns>The snapshot content, or null if the snapshot no longer exists.</returns>
    /// <exception cref="LogCorruptedException">The snapshot is corrupt.</exception>
    /// <exception cref="LogIOException">The disk failed.</exception>
    public SnapshotReadStream? OpenSnapshot(SnapshotMetadata metadata)
    {
        ArgumentNullException.ThrowIfNull(metadata);
        try
        {
            return ReadSnapshotFile(_options.Directory, metadata, _cipher, _files);
        }
        catch (LogIOException e) when (e.IsMissing)
        {
            return null;
        }
    }

    /// <summary>
    /// Starts a key rotation. Call this after changing the cipher's current key, and at startup if <see cref="KeysInUse"/> includes older
    /// keys. The log rolls to a new segment and a snapshot becomes due; passing it to <see cref="UseSnapshot(SnapshotMetadata)"/> deletes
    /// all data encrypted with older keys. You can remove a key from the cipher once <see cref="KeysInUse"/> no longer lists it. If a crash
    /// interrupts the rotation, no data is lost; call this method again.
    /// </summary>
    /// <exception cref="LogIOException">The disk failed during this call or an earlier one.</exception>
    public void Rotate()
    {
        ThrowIfStopped();
        try
        {
            _log.Roll();

            // An empty log cannot be snapshotted, but its earlier segments are already obsolete.
            Volatile.Write(ref _rotateAt, _log.LastIndex > 0 ? _log.LastIndex : ulong.MaxValue);
            _hasUnused = true;
            DeleteUnused();
        }
        catch (LogIOException e)
        {
            Stop(e);
            throw;
        }
    }

    /// <summary>
    /// Returns the keys needed by files on disk, including those being written or awaiting deletion. Also makes earlier deletions durable,
    /// so that a power failure cannot bring back a file whose key has been removed.
    /// </summary>
    /// <returns>The cipher's key ids, in ascending order.</returns>
    /// <exception cref="LogIOException">The disk failed during this call or an earlier one.</exception>
    public IReadOnlyList<uint> KeysInUse()
    {
        ThrowIfStopped();
        uint[] keys =
        [
            .. _log.Segments.SelectMany(s => s.Keys).Concat(_snapshots.GetUsage().Keys).Concat(_deletions.Keys).Distinct().Order(),
        ];
        try
        {
            _deletions.SyncRemovals(_options.Directory);
        }
        catch (LogIOException e)
        {
            Stop(e);
            throw;
        }

        return keys;
    }

    /// <summary>The index that a snapshot must reach to complete a key rotation, or null if no rotation is waiting for one.</summary>
    internal ulong? RotationSnapshotIndex => _rotateAt == ulong.MaxValue ? null : _rotateAt;

    /// <summary>Returns the latest completed but unused snapshot that covers only committed entries, if any.</summary>
    internal SnapshotMetadata? NewestUnused() => _snapshots.NewestReady(_log.HardState.Commit);

    private SnapshotFile FindComplete(SnapshotMetadata metadata) =>
        _snapshots.FindReady(metadata) ?? throw new ArgumentException($"there is no complete snapshot {metadata}.", nameof(metadata));

    private void Install(SnapshotMetadata snapshot, ReadOnlySpan<LogEntry> entries, HardState? hardState)
    {
        ThrowIfStopped();
        SnapshotFile file = FindComplete(snapshot);
        if (snapshot.Index < _log.Mark.Index)
        {
            throw new ArgumentException(
                $"a snapshot that ends at entry {snapshot.Index} cannot replace a newer snapshot up to entry {_log.Mark.Index}.",
                nameof(snapshot)
            );
        }

        _log.Check(entries, hardState ?? _log.HardState, snapshot.Index, snapshot.Index);
        Mark(new SnapshotMark(snapshot.Index, snapshot.Term, snapshot.Index + 1, true), hardState);
        _snapshots.Use(file);
        _hasUnused = true;
        _dropOld = true;
    }

    private static SnapshotReadStream ReadSnapshotFile(
        string directory,
        SnapshotMetadata snapshot,
        ILogCipher cipher,
        IBlockFileSystem files
    ) => new(files.Open(Path.Combine(directory, FileNames.Snapshot(snapshot.Index, snapshot.Term)), writable: false), cipher);
}
