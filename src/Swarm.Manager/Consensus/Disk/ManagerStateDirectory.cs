// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Raft;
using Swarm.Raft.Internal;
using Swarm.Raft.Storage;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// A manager's on-disk state: the log and snapshots (<c>raft/</c>), their encryption keys (<c>manager-keys</c>), the other managers'
/// addresses (<c>raft-members</c>), and unusable logs that were set aside (<c>old-logs/</c>). Not thread-safe. Only one manager can use the
/// directory at a time.
/// </summary>
public sealed partial class ManagerStateDirectory
{
    private const string LogName = "raft";
    private const string JoiningName = "raft-joining";
    private const int MaxJoiningBytes = 1024 * 1024;
    private readonly IBlockFileSystem _files;
    private readonly Action<Span<byte>>? _random;
    private readonly MembersFile _members;

    /// <summary>Initializes an instance for a directory without reading or creating any files.</summary>
    /// <param name="path">The node's state directory.</param>
    /// <param name="files">The file system, or null for the local file system.</param>
    /// <param name="random">The source of randomness for keys, or null for the operating system's generator.</param>
    public ManagerStateDirectory(string path, IBlockFileSystem? files = null, Action<Span<byte>>? random = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        _files = files ?? IBlockFileSystem.Default;
        _random = random;
        Path = path;
        LogPath = System.IO.Path.Combine(path, LogName);
        _members = new MembersFile(System.IO.Path.Combine(path, MembersFile.Name), _files);
    }

    /// <summary>The state directory.</summary>
    public string Path { get; }

    /// <summary>The log directory, inside the state directory.</summary>
    internal string LogPath { get; }

    /// <summary>Creates the log options for a given log directory. The default is <see cref="RaftDiskOptions.Embedded"/>.</summary>
    public Func<string, RaftDiskOptions> LogOptions { get; init; } = RaftDiskOptions.Embedded;

    /// <summary>
    /// Gets whether the directory contains manager keys. If so, open them before loading the node's certificate, because they may encrypt
    /// its private key. This is false during an unfinished join, when the private key is not yet encrypted.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool HasKeys => _files.Exists(System.IO.Path.Combine(Path, ManagerKeys.FileName)) && !_files.Exists(JoiningPath);

    /// <summary>Gets whether the directory contains any manager state, including an unfinished join.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool HasState => _files.Exists(System.IO.Path.Combine(Path, ManagerKeys.FileName)) || _files.Exists(JoiningPath);

    private string JoiningPath => System.IO.Path.Combine(Path, JoiningName);

    /// <summary>
    /// Saves the leader's join response until <see cref="CreateJoined"/> deletes it. Call this before creating the keys. A manager that
    /// restarts in between resumes from the saved response, since the cluster may have no quorum without it and be unable to answer again.
    /// </summary>
    /// <param name="joined">The leader's join response.</param>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void SaveJoinResponse(JoinResponse joined)
    {
        ArgumentNullException.ThrowIfNull(joined);
        TranslateErrors(() =>
        {
            _files.CreateDirectory(Path);
            ManagerKeys.Replace(_files, JoiningPath, joined.ToByteArray());
            ManagerKeys.Remove(Path, _files);
            return true;
        });
    }

    /// <summary>Loads the saved response from an unfinished join.</summary>
    /// <returns>The response, or null if there is none.</returns>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed. <see cref="SwarmErrorCode.FailedPrecondition"/>: the file is
    /// corrupt.
    /// </exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public JoinResponse? LoadJoinResponse() =>
        TranslateErrors(() =>
        {
            if (!_files.Exists(JoiningPath))
            {
                return null;
            }

            using IBlockFile file = _files.Open(JoiningPath, writable: false);
            byte[] bytes = new byte[(int)Math.Min(file.Length, MaxJoiningBytes)];
            int read = file.ReadAt(0, bytes);
            try
            {
                // An empty file means that Remove was interrupted.
                var joined = JoinResponse.Parser.ParseFrom(bytes, 0, read);
                return joined.RaftId == 0 ? null : joined;
            }
            catch (InvalidProtocolBufferException e)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"{JoiningPath} is corrupt. Delete the file, then restart this manager to retry the join",
                    e
                );
            }
        });

    /// <summary>Opens the manager's keys, creating them if necessary.</summary>
    /// <param name="unlockKey">The cluster's unlock key, or null if none was provided.</param>
    /// <returns>The keys. Dispose them after the log.</returns>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.FailedPrecondition"/>: the manager is locked and the unlock key is missing or wrong, or the file is
    /// corrupt. <see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.
    /// </exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ManagerKeys OpenKeys(UnlockKey? unlockKey) => TranslateErrors(() => ManagerKeys.Open(Path, unlockKey, _files, _random));

    /// <summary>Opens the manager's existing log.</summary>
    /// <param name="keys">The manager's keys.</param>
    /// <returns>The log, or null if it does not exist or has never been written to.</returns>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.FailedPrecondition"/>: the log is corrupt, or the keys cannot decrypt it.
    /// <see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.
    /// </exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ManagerDisk? OpenLog(ManagerKeys keys)
    {
        ArgumentNullException.ThrowIfNull(keys);
        return TranslateErrors(() => OpenExisting(keys, acceptsLostEnd: false));
    }

    /// <summary>Reads the store from a stopped manager's log without modifying any files.</summary>
    /// <param name="keys">The manager's keys.</param>
    /// <returns>The store, with all changes that this manager knows to be committed.</returns>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.FailedPrecondition"/>: the log is corrupt, or the keys cannot decrypt it.
    /// <see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.
    /// </exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public StoreView ReadStore(ManagerKeys keys)
    {
        ArgumentNullException.ThrowIfNull(keys);
        return TranslateErrors(() =>
        {
            RaftDiskOptions options = CreateLogOptions(keys);
            RaftInitialState state = RaftDisk.Inspect(options).State;
            using SnapshotReadStream? content = state.Snapshot.Index == 0 ? null : RaftDisk.OpenSnapshot(options, state.Snapshot);
            return StoreReplay.Run(state, content);
        });
    }

    /// <summary>
    /// Opens an existing log and makes this manager the only member of the Raft group, to recover from a permanent loss of quorum. All
    /// entries are kept, even uncommitted ones. If only the tail of the log is corrupt or missing, it is dropped and a copy of the log is
    /// saved in <c>old-logs</c>. After a crash, <see cref="OpenLog"/> opens either the old group or the new one. Every call removes all
    /// other members, which must never be restarted with their old state.
    /// </summary>
    /// <param name="keys">The manager's keys.</param>
    /// <param name="address">The address at which other nodes will reach this manager, as HOST:PORT.</param>
    /// <returns>The log, or null if it does not exist or has never been written to.</returns>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.FailedPrecondition"/>: the log is corrupt, the keys cannot decrypt it, or the manager is not a member as
    /// of the last entry. <see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.
    /// </exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ManagerDisk? ForceNewCluster(ManagerKeys keys, string address)
    {
        ArgumentException.ThrowIfNullOrEmpty(address);
        ArgumentNullException.ThrowIfNull(keys);
        ManagerDisk? found = TranslateErrors(() => OpenDiscardingCorruptTail(keys));
        try
        {
            return found is null ? null : TranslateErrors(() => RemoveOtherMembers(found, address));
        }
        catch
        {
            found?.Dispose();
            throw;
        }
    }

    /// <summary>Creates the log for a new single-member cluster.</summary>
    /// <param name="keys">The manager's keys.</param>
    /// <param name="clusterId">The cluster ID.</param>
    /// <param name="first">The first member, which must have a nonzero Raft ID.</param>
    /// <returns>The log.</returns>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ManagerDisk CreateCluster(ManagerKeys keys, string clusterId, RaftMember first)
    {
        ArgumentNullException.ThrowIfNull(keys);
        ArgumentNullException.ThrowIfNull(first);
        return TranslateErrors(() =>
        {
            RemoveLog();
            var change = new ConfChange(ConfChangeType.AddNode, first.RaftId, first.ToByteArray());
            RaftInitialState state = RaftInitialState.Bootstrap(change);
            ManagerDisk disk = Open(keys, new LogIdentity(clusterId, first.RaftId), members => members.Reset([first], []), state);
            disk.Log.Write(state.Entries.Span, state.HardState);
            disk.Log.Sync();
            disk.SaveMembers();
            return disk;
        });
    }

    /// <summary>Creates an empty log for a manager that joined an existing cluster.</summary>
    /// <param name="keys">The manager's keys.</param>
    /// <param name="clusterId">The cluster ID.</param>
    /// <param name="joined">The leader's join response.</param>
    /// <returns>The log.</returns>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ManagerDisk CreateJoined(ManagerKeys keys, string clusterId, JoinResponse joined)
    {
        ArgumentNullException.ThrowIfNull(keys);
        ArgumentNullException.ThrowIfNull(joined);
        return TranslateErrors(() =>
        {
            RemoveLog();
            ManagerDisk disk = Open(keys, new LogIdentity(clusterId, joined.RaftId), members =>
                members.Reset(joined.Members, joined.RemovedMembers)
            );
            disk.SaveMembers();
            DeleteJoinResponse();
            return disk;
        });
    }

    /// <summary>
    /// Deletes the log and keys after a manager is demoted or removed. The log must be closed. If this is interrupted, the leftover files
    /// are ignored and the node can still rejoin.
    /// </summary>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void Remove() =>
        TranslateErrors(() =>
        {
            if (!HasState && !HasLog())
            {
                return true;
            }

            ManagerKeys.Replace(_files, JoiningPath, []);
            RemoveLog();
            ManagerKeys.Remove(Path, _files);
            DeleteJoinResponse();
            return true;
        });

    private static T TranslateErrors<T>(Func<T> work)
    {
        try
        {
            return work();
        }
        catch (ManagerLockedException e)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, e.Message, e);
        }
        catch (Exception e) when (e is LogCorruptedException or LogKeyException or InvalidDataException)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"this manager's log is unusable: {e.Message}", e);
        }
        catch (LogIOException e)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, $"this manager's log is unusable: {e.Message}", e);
        }
    }

    // The deletion must be durable before the Raft node starts, or the manager would be treated as new after a restart.
    private void DeleteJoinResponse()
    {
        if (_files.Exists(JoiningPath))
        {
            _files.Delete(JoiningPath);
            _files.SyncDirectory(Path);
        }
    }

    private ManagerDisk RemoveOtherMembers(ManagerDisk found, string address)
    {
        if (found.Initial.HardState.IsRepairing)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the manager in {Path} cannot become the only manager: its log was corrupt and has not been repaired yet. "
                    + $"Use another manager. If none is left, replace {LogName} and {ManagerKeys.FileName} with the copies from the "
                    + $"newest directory in {LogArchive.ParentName} and try again, or start a new cluster and restore a backup"
            );
        }

        ulong self = found.Identity.Member;
        RaftMemberTable members = ReadMembers(found);
        RaftInitialState state;
        RaftMember own;
        try
        {
            string nodeId = members.Find(self)?.NodeId ?? throw new InvalidOperationException("the log does not contain this member");
            own = new RaftMember
            {
                RaftId = self,
                NodeId = nodeId,
                Addr = address,
            };
            state = found.Initial.ForceNewGroup(self, own.ToByteArray());
        }
        catch (InvalidOperationException e)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the manager in {Path} cannot become the only manager: it was removed from the Raft group or was still joining "
                    + $"({e.Message}). Use another manager, or start a new cluster and restore a backup",
                e
            );
        }

        ulong last = found.Log.LastIndex;
        found.Log.Write(state.Entries.Span[^(int)(state.HardState.Commit - last)..], state.HardState);
        found.Log.Sync();

        // The change is in the log but not applied yet. Remove the other members now so that the manager doesn't wait for them.
        RaftMember[] lost = [.. found.Members.All.Concat(members.All).Where(m => m.RaftId != self)];
        found.Members.Reset([own], lost.Select(static m => m.RaftId).Union(members.RemovedIds));
        found.SaveMembers();
        DeleteProblem();
        return new ManagerDisk(found.Log, found.Identity, state, found.Keys, _members, found.Members)
        {
            Losses = found.Losses,
            Backup = found.Backup,
            LostManagers = [.. lost.Select(static m => m.NodeId).Where(id => id != own.NodeId).Distinct()],
        };
    }

    // Rebuilds the membership from the snapshot and log, because the members file may be stale or missing.
    private static RaftMemberTable ReadMembers(ManagerDisk disk)
    {
        var members = new RaftMemberTable();
        ulong covered = disk.Initial.Snapshot.Index;
        if (covered > 0)
        {
            using SnapshotReadStream content = disk.Log.OpenSnapshot()!;
            ClusterSnapshot membership = new SnapshotReader(content).ReadMembership();
            members.Reset(membership.Members, membership.Removed);
        }

        foreach (LogEntry entry in disk.Initial.Entries.Span)
        {
            if (entry.Index > covered && entry.Type != EntryType.Normal)
            {
                try
                {
                    members.Apply(RaftMemberTable.ReadChange(entry));
                }
                catch (InvalidProtocolBufferException)
                {
                    // No member can read this entry, so all members ignore it.
                }
            }
        }

        return members;
    }

    private bool HasLog() => _files.List(LogPath).Any(static name => name != "lock");

    private ManagerDisk? OpenExisting(ManagerKeys keys, bool acceptsLostEnd)
    {
        if (!HasLog())
        {
            return null;
        }

        RaftRecovery found = RaftDisk.Inspect(CreateLogOptions(keys, acceptsLostEnd));
        return found.IsNew && !_members.Exists ? null : Open(keys, found.Identity, _members.LoadInto, acceptsLostEnd: acceptsLostEnd);
    }

    private RaftDiskOptions CreateLogOptions(ManagerKeys keys, bool acceptsLostEnd = false)
    {
        RaftDiskOptions options = LogOptions(LogPath);
        options.Cipher = keys.Cipher;
        options.FileSystem = _files;
        options.AllowLostTail = acceptsLostEnd;
        return options;
    }

    private ManagerDisk Open(
        ManagerKeys keys,
        LogIdentity identity,
        Action<RaftMemberTable> fill,
        RaftInitialState? state = null,
        bool acceptsLostEnd = false
    )
    {
        var members = new RaftMemberTable();
        fill(members);
        RaftDisk log = RaftDisk.Open(CreateLogOptions(keys, acceptsLostEnd), identity, out RaftRecovery recovered);
        return new ManagerDisk(log, identity, state ?? recovered.State, keys, _members, members)
        {
            Losses = recovered.DataLossWarnings,
            Backup = KeepsBackup ? BackupSnapshot : null,
        };
    }

    // Removes files left by an earlier manager or a failed startup.
    private void RemoveLog()
    {
        BackupSnapshot.Delete();
        _members.Remove();
        DeleteProblem();
        foreach (string name in _files.List(LogPath))
        {
            _files.Delete(System.IO.Path.Combine(LogPath, name));
        }
    }
}
