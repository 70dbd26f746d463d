// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Manager;
using Swarm.Raft;
using Swarm.Raft.Storage;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Samples.RaftTool;

/// <summary>
/// Provides read-only access to a stopped manager's state directory. Holds the directory lock until disposed, so that no node can start
/// from it.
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

    /// <summary>Gets the full path of the state directory.</summary>
    public string Directory { get; }

    /// <summary>Gets the encryption keys, or null if the data is not encrypted.</summary>
    public ManagerKeys? Keys { get; }

    /// <summary>Gets the Raft state that the manager would recover at startup.</summary>
    public RaftRecovery Recovery { get; }

    /// <summary>Gets the Raft log directory.</summary>
    public string RaftDirectory => Path.Combine(Directory, "raft");

    /// <summary>Gets all log entries, including uncommitted ones.</summary>
    public ReadOnlyMemory<LogEntry> Entries => Recovery.State.Entries;

    /// <summary>Gets the index of the last entry known to be committed.</summary>
    public ulong Committed => Math.Max(Recovery.State.HardState.Commit, Recovery.State.Snapshot.Index);

    /// <summary>Opens a state directory.</summary>
    /// <param name="directory">The state directory.</param>
    /// <param name="unlockKey">The unlock key, or null if the manager is not locked.</param>
    /// <exception cref="SwarmException">The directory does not belong to a manager, or it is in use.</exception>
    public static StoppedManager Open(string directory, UnlockKey? unlockKey)
    {
        string full = Path.GetFullPath(directory);
        string raft = Path.Combine(full, "raft");
        if (!System.IO.Directory.Exists(raft))
        {
            throw new SwarmException(
                SwarmErrorCode.NotFound,
                $"there is no raft data in {full} (no 'raft' directory). Specify a manager's state directory with --state-dir"
            );
        }

        IDisposable? directoryLock = null;
        try
        {
            // Only take the lock if the file already exists, because inspection must not create files.
            string path = Path.Combine(full, "lock");
            directoryLock = File.Exists(path) ? IBlockFileSystem.Default.Lock(path) : null;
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

    /// <summary>Streams the snapshot to a callback.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <param name="read">A callback that receives the snapshot stream, or null if there is no snapshot.</param>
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
                $"the snapshot up to entry {Recovery.State.Snapshot.Index} is not corrupt, but it was not written by a manager: "
                    + $"{e.Message}",
                e
            );
        }
    }

    /// <summary>Opens the snapshot, which must exist.</summary>
    /// <returns>A stream over the snapshot's contents.</returns>
    public SnapshotReadStream OpenSnapshot() =>
        RaftDisk.OpenSnapshot(new RaftDiskOptions { Directory = RaftDirectory, Cipher = Keys?.Cipher }, Recovery.State.Snapshot);

    /// <summary>Rebuilds the store from the snapshot and all committed entries.</summary>
    /// <param name="rejected">Called with the index and reason for each rejected entry.</param>
    public StoreView Replay(Action<ulong, string>? rejected = null) =>
        ReadSnapshot(content => StoreReplay.Run(Recovery.State, content, rejected));

    /// <inheritdoc/>
    public void Dispose()
    {
        Keys?.Dispose();
        _lock?.Dispose();
    }
}
