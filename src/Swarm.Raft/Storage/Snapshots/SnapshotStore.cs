// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// Tracks the snapshots on disk. "Used" snapshots are referenced by the log, oldest first; "ready" ones are complete but not yet
/// referenced. A used snapshot that has been rewritten appears in both lists. Thread-safe, because snapshots are written concurrently with
/// the log.
/// </summary>
internal sealed class SnapshotStore(IBlockFileSystem files, string directory, ILogCipher cipher)
{
    private readonly Lock _lock = new();
    private readonly List<SnapshotFile> _used = [];
    private readonly List<SnapshotFile> _ready = [];
    private readonly List<SnapshotWriteStream> _writing = [];
    private int _attempts;

    /// <summary>The latest used snapshot.</summary>
    internal SnapshotFile? Newest
    {
        get
        {
            lock (_lock)
            {
                return _used.Count > 0 ? _used[^1] : null;
            }
        }
    }

    /// <summary>The oldest used snapshot.</summary>
    internal SnapshotFile? Oldest
    {
        get
        {
            lock (_lock)
            {
                return _used.Count > 0 ? _used[0] : null;
            }
        }
    }

    internal bool IsWriting
    {
        get
        {
            lock (_lock)
            {
                return _writing.Count > 0;
            }
        }
    }

    /// <summary>Returns the total size of completed snapshots, and the keys used by both completed and in-progress ones.</summary>
    internal (long Bytes, uint[] Keys) GetUsage()
    {
        lock (_lock)
        {
            return (
                _used.Concat(_ready).DistinctBy(f => f.Path).Sum(f => f.Bytes),
                [.. _used.Concat(_ready).Select(f => f.KeyId), .. _writing.Select(w => w.KeyId)]
            );
        }
    }

    /// <summary>Adds the snapshots found at startup.</summary>
    internal void AddExisting(IEnumerable<SnapshotFile> snapshots)
    {
        lock (_lock)
        {
            _used.AddRange(snapshots);
        }
    }

    internal SnapshotWriteStream Begin(SnapshotMetadata metadata)
    {
        // Create the writer within the lock: its key is in use as soon as the first record is written.
        lock (_lock)
        {
            var writer = new SnapshotWriteStream(files, Temporary(metadata), cipher, metadata, this);
            _writing.Add(writer);
            return writer;
        }
    }

    /// <summary>Finds a completed snapshot that is not yet in use.</summary>
    internal SnapshotFile? FindReady(SnapshotMetadata metadata)
    {
        lock (_lock)
        {
            return _ready.Find(f => Is(f, metadata));
        }
    }

    /// <summary>Finds the latest completed but unused snapshot at or before the given index.</summary>
    internal SnapshotMetadata? NewestReady(ulong upTo)
    {
        lock (_lock)
        {
            return _ready.Where(f => f.Metadata.Index <= upTo).MaxBy(f => f.Metadata.Index)?.Metadata;
        }
    }

    /// <summary>
    /// Makes a snapshot current. Older ones are kept until <see cref="Trim"/>, because the log's record of the change may not be durable
    /// yet.
    /// </summary>
    internal void Use(SnapshotFile snapshot)
    {
        lock (_lock)
        {
            _ready.Remove(snapshot);
            _used.RemoveAll(f => f.Path == snapshot.Path);
            _used.Add(snapshot);
        }
    }

    /// <summary>Deletes all used snapshots except the latest and <c>keepOld</c> older ones.</summary>
    internal void Trim(int keepOld, FileDeletionQueue deletions)
    {
        lock (_lock)
        {
            for (int old = _used.Count - 1 - keepOld; old > 0; old--)
            {
                SnapshotFile file = _used[0];
                _used.RemoveAt(0);
                _ready.RemoveAll(f => f.Path == file.Path);
                Delete(file, deletions);
            }
        }
    }

    /// <summary>Deletes a complete snapshot that is not needed.</summary>
    internal void Discard(SnapshotMetadata metadata, FileDeletionQueue deletions)
    {
        lock (_lock)
        {
            if (_ready.Find(f => Is(f, metadata)) is { } file)
            {
                _ready.Remove(file);
                if (!_used.Exists(f => f.Path == file.Path))
                {
                    Delete(file, deletions);
                }
            }
        }
    }

    /// <summary>Deletes the complete snapshots that are older than the log's snapshot.</summary>
    internal void DiscardOlder(ulong index, FileDeletionQueue deletions)
    {
        SnapshotMetadata[] older;
        lock (_lock)
        {
            older = [.. _ready.Where(f => f.Metadata.Index < index).Select(f => f.Metadata)];
        }

        foreach (SnapshotMetadata metadata in older)
        {
            Discard(metadata, deletions);
        }
    }

    /// <summary>Durably renames a completed snapshot into place.</summary>
    internal void Publish(SnapshotWriteStream writer, string temporary)
    {
        string path = Path.Combine(directory, FileNames.Snapshot(writer.Metadata.Index, writer.Metadata.Term));
        lock (_lock)
        {
            files.Rename(temporary, path);
            files.SyncDirectory(directory);
            var file = new SnapshotFile(writer.Metadata, path, writer.FileLength, writer.KeyId);
            _ready.RemoveAll(f => f.Path == path);
            _ready.Add(file);
            int used = _used.FindIndex(f => f.Path == path);
            if (used >= 0)
            {
                // The leader resent the snapshot, or it was rewritten with a new key. Point the log at the new file.
                _used[used] = file;
            }
        }
    }

    /// <summary>Unregisters a writer that has completed or been disposed.</summary>
    internal void OnWriterClosed(SnapshotWriteStream writer)
    {
        lock (_lock)
        {
            _writing.Remove(writer);
        }
    }

    private static bool Is(SnapshotFile file, SnapshotMetadata metadata) =>
        file.Metadata.Index == metadata.Index && file.Metadata.Term == metadata.Term;

    // Rename the file now, so that the deferred deletion cannot hit a new snapshot with the same name, such as one resent by the leader.
    private void Delete(SnapshotFile file, FileDeletionQueue deletions)
    {
        string temporary = Temporary(file.Metadata);
        files.Rename(file.Path, temporary);
        deletions.Add(temporary, file.Bytes, [file.KeyId]);
    }

    private string Temporary(SnapshotMetadata metadata) =>
        Path.Combine(directory, FileNames.UnfinishedSnapshot(metadata.Index, metadata.Term, Interlocked.Increment(ref _attempts)));
}

/// <summary>A complete snapshot on the disk.</summary>
internal sealed record SnapshotFile(SnapshotMetadata Metadata, string Path, long Bytes, uint KeyId);
