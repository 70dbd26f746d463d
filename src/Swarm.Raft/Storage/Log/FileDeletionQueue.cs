// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// Defers the deletion of obsolete files, because deleting a large one can take longer than several appends. Any that survive a crash are
/// deleted at startup. Thread-safe.
/// </summary>
internal sealed class FileDeletionQueue(IBlockFileSystem fileSystem)
{
    private readonly Lock _lock = new();
    private readonly Queue<(string Path, long Bytes, uint[] Keys)> _queue = new();
    private long _bytes;
    private int _unsynced;

    internal long Bytes => Interlocked.Read(ref _bytes);

    internal int Count
    {
        get
        {
            lock (_lock)
            {
                return _queue.Count;
            }
        }
    }

    internal uint[] Keys
    {
        get
        {
            lock (_lock)
            {
                return [.. _queue.SelectMany(f => f.Keys)];
            }
        }
    }

    internal void Add(string path, long bytes, IEnumerable<uint> keys)
    {
        lock (_lock)
        {
            _queue.Enqueue((path, bytes, [.. keys]));
            Interlocked.Add(ref _bytes, bytes);
        }
    }

    /// <summary>Deletes one file.</summary>
    /// <returns>True if there are more files.</returns>
    internal bool RemoveOne()
    {
        (string Path, long Bytes, uint[] Keys) file;
        lock (_lock)
        {
            if (!_queue.TryPeek(out file))
            {
                return false;
            }
        }

        // Deletion can be slow, so do it outside the lock and dequeue afterward. It is harmless if two threads delete the same file.
        fileSystem.Delete(file.Path);
        NoteRemoval();
        lock (_lock)
        {
            if (_queue.TryPeek(out (string Path, long Bytes, uint[] Keys) first) && first.Path == file.Path)
            {
                _queue.Dequeue();
                Interlocked.Add(ref _bytes, -file.Bytes);
            }

            return _queue.Count > 0;
        }
    }

    /// <summary>Records a deletion that is not yet durable.</summary>
    internal void NoteRemoval() => Volatile.Write(ref _unsynced, 1);

    /// <summary>Syncs the directory if any deletions are not yet durable.</summary>
    internal void SyncRemovals(string directory)
    {
        if (Interlocked.Exchange(ref _unsynced, 0) != 0)
        {
            fileSystem.SyncDirectory(directory);
        }
    }
}
