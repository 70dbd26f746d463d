// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Manager;
using Swarm.Raft;
using Swarm.Raft.Storage;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Samples.RaftTool;

/// <summary>
/// The state directory of a stopped manager. It stays locked until this object is disposed, so that no node can start with it. This class
/// changes nothing in it.
/// </summary>
internal sealed class StoppedManager : IDisposable
{
    private readonly IDisposable? _lock;

    private StoppedManager(string directory, IDisposable? directoryLock, ManagerKeys? keys, RaftRecovery found)
    {
        Directory = directory;
        _lock = directoryLock;
        Keys = keys;
        Recovery = found;
    }

    /// <summary>Gets the directory.</summary>
    public string Directory { get; }

    /// <summary>Gets the keys; null if nothing is encrypted.</summary>
    public ManagerKeys? Keys { get; }

    /// <summary>Gets the state with which the manager would start.</summary>
    public RaftRecovery Recovery { get; }

    /// <summary>Gets the directory of the log.</summary>
    public string RaftDirectory => Path.Combine(Directory, "raft");

    /// <summary>Gets all entries of the log, including those that are not committed.</summary>
    public ReadOnlyMemory<LogEntry> Entries => Recovery.State.Entries;

    /// <summary>Gets the last entry that is known to be committed.</summary>
    public ulong Committed => Math.Max(Recovery.State.HardState.Commit, Recovery.State.Snapshot.Index);

    /// <summary>Opens a state directory.</summary>
    /// <param name="directory">The state directory.</param>
    /// <param name="unlockKey">The unlock key of a locked manager; null if there is none.</param>
    /// <exception cref="SwarmException">The directory does not belong to a manager, or it is in use.</exception>
    public static StoppedManager Open(string directory, UnlockKey? unlockKey)
    {
        string full = Path.GetFullPath(directory);
        string raft = Path.Combine(full, "raft");
        if (!System.IO.Directory.Exists(raft))
        {
            throw new SwarmException(
                SwarmErrorCode.NotFound,
                $"there is no raft data in {full} (no directory 'raft'). Set the state directory of a manager with --state-dir"
            );
        }

        IDisposable? directoryLock = null;
        try
        {
            // Use the lock only if a node created it, because reading must not create files.
            string path = Path.Combine(full, "lock");
            directoryLock = File.Exists(path) ? SystemBlockFileSystem.Instance.Lock(path) : null;
            ManagerKeys? keys = ManagerKeys.Inspect(full, unlockKey);
            return new StoppedManager(
                full,
                directoryLock,
                keys,
                RaftDisk.Inspect(new RaftDiskOptions { Directory = raft, Cipher = keys?.Cipher })
            );
        }
        catch (LogIOException e) when (e.Operation == DiskOperation.Lock)
        {
            directoryLock?.Dispose();
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"the state directory {full} is in use. Stop its swarmd first", e);
        }
        catch (ManagerLockedException e) when (!e.IsKeyWrong)
        {
            directoryLock?.Dispose();
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"this manager is locked: {e.File} is encrypted. Add --unlock-key SWMKEY-1-… to this command. "
                    + "To get the key, run 'swarmctl cluster unlock-key default' on a running manager",
                e
            );
        }
        catch
        {
            directoryLock?.Dispose();
            throw;
        }
    }

    /// <summary>Reads the snapshot, one object at a time.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <param name="read">Reads the content of the snapshot; null if there is no snapshot.</param>
    /// <returns>The result of <paramref name="read"/>.</returns>
    public T ReadSnapshot<T>(Func<Stream?, T> read)
    {
        using SnapshotReadStream? content = Recovery.State.Snapshot.Index == 0 ? null : OpenSnapshot();
        try
        {
            return read(content);
        }
        catch (InvalidDataException e)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the snapshot up to entry {Recovery.State.Snapshot.Index} is not damaged, but it was "
                    + $"not written by a manager: {e.Message}",
                e
            );
        }
    }

    /// <summary>Opens the content of the snapshot. There must be a snapshot.</summary>
    /// <returns>The content.</returns>
    public SnapshotReadStream OpenSnapshot() =>
        RaftDisk.OpenSnapshot(new RaftDiskOptions { Directory = RaftDirectory, Cipher = Keys?.Cipher }, Recovery.State.Snapshot);

    /// <summary>Creates the store from the snapshot and all committed entries.</summary>
    /// <param name="rejected">Receives the index of each entry without effect, and the reason.</param>
    public StoreView Replay(Action<ulong, string>? rejected = null) =>
        ReadSnapshot(content => StoreReplay.Run(Recovery.State, content, rejected));

    /// <inheritdoc/>
    public void Dispose()
    {
        Keys?.Dispose();
        _lock?.Dispose();
    }
}
