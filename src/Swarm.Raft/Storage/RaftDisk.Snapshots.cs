// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <content>Snapshots, and the rotation of keys, which needs a new snapshot.</content>
public sealed partial class RaftDisk
{
    /// <summary>Opens a snapshot of a stopped member. This method is for tools.</summary>
    /// <param name="options">The options, as for <see cref="Open"/>.</param>
    /// <param name="snapshot">The snapshot. <see cref="Inspect"/> returns it.</param>
    public static SnapshotReadStream OpenSnapshot(RaftDiskOptions options, SnapshotMetadata snapshot)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(snapshot);
        options.Validate();
        return ReadSnapshotFile(options.Directory, snapshot, options.Cipher ?? NoCipher.Instance, options.FileSystem);
    }

    /// <summary>
    /// Returns whether the program should create a snapshot now. This is the case if enough entries were applied since the last one
    /// (<see cref="RaftDiskOptions.SnapshotEntries"/>, <see cref="RaftDiskOptions.SnapshotBytes"/>), or during a key rotation. It is never
    /// the case while another snapshot is being written. After a snapshot of 1 MiB or more, the log must first grow by that size.
    /// </summary>
    /// <param name="applied">The last applied entry.</param>
    /// <returns>True if a snapshot is due. Then call <see cref="BeginSnapshot"/>.</returns>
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
    /// Starts to write a snapshot of the program's own state, or a snapshot from the leader. Several snapshots can be written at the same
    /// time.
    /// </summary>
    /// <param name="metadata">The description of the snapshot. It must contain at least one entry.</param>
    /// <returns>The stream for the content. Call <see cref="SnapshotWriteStream.Complete"/> at the end.</returns>
    /// <exception cref="LogIOException">The disk failed, in this call or earlier.</exception>
    public SnapshotWriteStream BeginSnapshot(SnapshotMetadata metadata)
    {
        ArgumentNullException.ThrowIfNull(metadata);
        ArgumentOutOfRangeException.ThrowIfZero(metadata.Index, nameof(metadata));
        ThrowIfStopped();
        return _snapshots.Begin(metadata);
    }

    /// <summary>
    /// Makes a snapshot of the program's own state the new start of the log. Older snapshots and entries are deleted, except some entries
    /// for members that are slightly behind (<see cref="RaftDiskOptions.KeepEntries"/>,
    /// <see cref="RaftDiskOptions.KeepBytes"/>). If the leader has sent a newer snapshot in the meantime, this snapshot is
    /// deleted instead.
    /// </summary>
    /// <param name="metadata">The description of a complete snapshot.</param>
    /// <returns>The first entry that is kept. Pass it to <see cref="RawNode.Compact"/>.</returns>
    /// <exception cref="ArgumentException">There is no such snapshot, or the log ends before it. Nothing changed.</exception>
    /// <exception cref="LogIOException">The disk failed, in this call or earlier.</exception>
    public ulong UseSnapshot(SnapshotMetadata metadata)
    {
        ArgumentNullException.ThrowIfNull(metadata);
        ulong tail = _sizes.KeepFrom(metadata.Index, _options.KeepEntries, _options.KeepBytes);
        return UseSnapshot(metadata, tail);
    }

    /// <summary>Does the same as <see cref="UseSnapshot(SnapshotMetadata)"/>, but the program selects the first entry to keep.</summary>
    /// <param name="metadata">The description of a complete snapshot.</param>
    /// <param name="keepFrom">The first entry to keep; at most the entry after the snapshot.</param>
    /// <returns>
    /// The first entry that is kept. It is higher than <paramref name="keepFrom"/> if earlier entries are already deleted, or during a key
    /// rotation.
    /// </returns>
    /// <exception cref="ArgumentException">There is no such snapshot, or the log ends before it. Nothing changed.</exception>
    /// <exception cref="LogIOException">The disk failed, in this call or earlier.</exception>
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

    /// <summary>
    /// Deletes a complete snapshot that is not needed, for example a snapshot from the leader that the member could not use.
    /// </summary>
    /// <param name="metadata">The description of the snapshot.</param>
    /// <exception cref="LogIOException">The disk failed, in this call or earlier.</exception>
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
    /// Opens the latest snapshot. The program can load its state from it, or send it to another member. It stays readable after a newer
    /// snapshot replaces it.
    /// </summary>
    /// <returns>The snapshot; null if there is none.</returns>
    /// <exception cref="LogCorruptedException">The snapshot is damaged.</exception>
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
    /// Opens a complete snapshot, even if the log does not use it yet. It stays readable after a newer snapshot replaces it.
    /// </summary>
    /// <param name="metadata">The description of the snapshot.</param>
    /// <returns>The snapshot; null if it no longer exists.</returns>
    /// <exception cref="LogCorruptedException">The snapshot is damaged.</exception>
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
    /// Starts a key rotation. Call this method when the cipher has a new current key, and after a start if <see cref="KeysInUse"/> returns
    /// other keys. New data goes into a new segment. A snapshot is due immediately. When it is used
    /// (<see cref="UseSnapshot(SnapshotMetadata)"/>), all data with older keys is deleted. When <see cref="KeysInUse"/> no longer returns a
    /// key, you can remove this key from the cipher. If the program crashes during the rotation, no data is lost: call this method again.
    /// </summary>
    /// <exception cref="LogIOException">The disk failed, in this call or earlier.</exception>
    public void Rotate()
    {
        ThrowIfStopped();
        try
        {
            _log.Roll();

            // Without entries, no snapshot is possible, and the earlier segments are already unnecessary.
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
    /// Gets all keys that encrypt data on the disk, sorted. This includes files that are being written, and files that will be deleted
    /// soon. This method makes earlier deletions durable. Otherwise a deleted file could return after a power failure, and its key would be
    /// needed again.
    /// </summary>
    /// <returns>The key ids, as the cipher returned them.</returns>
    /// <exception cref="LogIOException">The disk failed, in this call or earlier.</exception>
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

    /// <summary>The last entry that a snapshot must contain to complete a key rotation; null if no rotation waits for a snapshot.</summary>
    internal ulong? WaitsForSnapshotOf => _rotateAt == ulong.MaxValue ? null : _rotateAt;

    /// <summary>Gets the latest complete snapshot that is not used yet and contains only committed entries; null for none.</summary>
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
