// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// Files that are no longer needed. They are deleted one at a time when there is time, because the deletion of a large file can take longer
/// than several appends. If a crash restores some of them, the next start deletes them. Thread-safe.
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

        // Delete without the lock, because this may take long. The file stays in the queue until it is deleted. If two threads delete it,
        // the second deletion has no effect.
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

    /// <summary>Notes that a file was deleted, and that a power failure could restore it.</summary>
    internal void NoteRemoval() => Volatile.Write(ref _unsynced, 1);

    /// <summary>Makes the deletions durable, if they are not durable yet.</summary>
    internal void SyncRemovals(string directory)
    {
        if (Interlocked.Exchange(ref _unsynced, 0) != 0)
        {
            fileSystem.SyncDirectory(directory);
        }
    }
}
