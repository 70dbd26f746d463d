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
/// The state of one manager on disk. <c>raft/</c> contains the log and the snapshots, <c>manager-keys</c> their encryption keys,
/// <c>raft-members</c> the addresses of the other managers, and <c>old-logs/</c> the logs that the manager could not use or delete.
/// Not thread-safe. Only one manager at a time can use the directory.
/// </summary>
public sealed partial class ManagerStateDirectory
{
    private const string LogName = "raft";
    private const string JoiningName = "raft-joining";
    private const int MaxJoiningBytes = 1024 * 1024;
    private readonly IBlockFileSystem _files;
    private readonly IRandomBytes? _random;
    private readonly MembersFile _members;

    /// <summary>Creates an object for a directory. Does not read or create files yet.</summary>
    /// <param name="path">The state directory of the node.</param>
    /// <param name="files">The file system. Default: the file system of this machine.</param>
    /// <param name="random">Creates keys. Default: the random number generator of the operating system.</param>
    public ManagerStateDirectory(string path, IBlockFileSystem? files = null, IRandomBytes? random = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        _files = files ?? SystemBlockFileSystem.Instance;
        _random = random;
        Path = path;
        LogPath = System.IO.Path.Combine(path, LogName);
        _members = new MembersFile(System.IO.Path.Combine(path, MembersFile.Name), _files);
    }

    /// <summary>The state directory.</summary>
    public string Path { get; }

    /// <summary>The directory of the log, inside the state directory.</summary>
    internal string LogPath { get; }

    /// <summary>Creates the settings of the log from its directory. Default: <see cref="RaftDiskOptions.Embedded"/>.</summary>
    public Func<string, RaftDiskOptions> LogOptions { get; init; } = RaftDiskOptions.Embedded;

    /// <summary>
    /// True if the directory contains the keys of a manager. Then open the keys before the node's certificate, because the private key may
    /// be encrypted with them. False if the manager has not completed its join, because then the private key is not encrypted yet.
    /// </summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool HasKeys => _files.Exists(System.IO.Path.Combine(Path, ManagerKeys.FileName)) && !_files.Exists(JoiningPath);

    /// <summary>True if the directory contains files of a manager, or of a manager that has not completed its join.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool HasState => _files.Exists(System.IO.Path.Combine(Path, ManagerKeys.FileName)) || _files.Exists(JoiningPath);

    private string JoiningPath => System.IO.Path.Combine(Path, JoiningName);

    /// <summary>
    /// Saves the leader's response to a join request. Call this before the manager creates its keys. <see cref="CreateJoined"/> deletes the
    /// response. If the manager stops in between, it continues with the saved response after the restart. It cannot always ask the leader
    /// again: the cluster may have no majority without this manager.
    /// </summary>
    /// <param name="joined">The response of the leader.</param>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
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

    /// <summary>Loads the saved response to a join request that was not completed.</summary>
    /// <returns>The response. Null if there is none.</returns>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.
    /// <see cref="SwarmErrorCode.FailedPrecondition"/>: the file is damaged.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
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
                // An empty response means that the removal of the state was interrupted.
                var joined = JoinResponse.Parser.ParseFrom(bytes, 0, read);
                return joined.RaftId == 0 ? null : joined;
            }
            catch (InvalidProtocolBufferException e)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"{JoiningPath} is damaged. Delete the file, then start this manager again to repeat the join",
                    e
                );
            }
        });

    /// <summary>Opens the keys of the manager. Creates them if they do not exist.</summary>
    /// <param name="unlockKey">The unlock key of the cluster. Null if no key was given.</param>
    /// <returns>The keys. Dispose them after the log.</returns>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.FailedPrecondition"/>: the manager is locked and the unlock key is
    /// missing or wrong, or the file is damaged. <see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ManagerKeys OpenKeys(UnlockKey? unlockKey) => TranslateErrors(() => ManagerKeys.Open(Path, unlockKey, _files, _random));

    /// <summary>Opens the existing log of a manager.</summary>
    /// <param name="keys">The keys of the manager.</param>
    /// <returns>The log. Null if there is no log, or if nothing was ever written to it.</returns>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.FailedPrecondition"/>: the log is damaged, or the keys cannot decrypt it.
    /// <see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ManagerDisk? OpenLog(ManagerKeys keys)
    {
        ArgumentNullException.ThrowIfNull(keys);
        return TranslateErrors(() => OpenExisting(keys, acceptsLostEnd: false));
    }

    /// <summary>Reads the store from the log of a stopped manager. Changes no files.</summary>
    /// <param name="keys">The keys of the manager.</param>
    /// <returns>The store, with all changes that this manager knows to be committed.</returns>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.FailedPrecondition"/>: the log is damaged, or the keys cannot decrypt it.
    /// <see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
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
    /// Opens an existing log and makes its manager the only member of the Raft group. Use this after the permanent loss of a majority. The
    /// manager keeps all entries of its log, including entries that were not committed yet. After a crash, <see cref="OpenLog"/> opens either
    /// the old or the new group. The other managers must never start again with their old state. Each call removes all other members again.
    /// If only the last entries of the log are damaged or missing, the manager continues without them. It keeps a copy in <c>old-logs</c>.
    /// </summary>
    /// <param name="keys">The keys of the manager.</param>
    /// <param name="address">The address at which other nodes will reach this manager, as HOST:PORT.</param>
    /// <returns>The log. Null if there is no log, or if nothing was ever written to it.</returns>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.FailedPrecondition"/>: the log is damaged, the keys cannot decrypt it, or
    /// the manager is not a member after the last entry. <see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ManagerDisk? ForceNewCluster(ManagerKeys keys, string address)
    {
        ArgumentException.ThrowIfNullOrEmpty(address);
        ArgumentNullException.ThrowIfNull(keys);
        ManagerDisk? found = TranslateErrors(() => OpenWithoutLostEnd(keys));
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

    /// <summary>Creates the log of a new cluster with one member.</summary>
    /// <param name="keys">The keys of the manager.</param>
    /// <param name="clusterId">The id of the cluster.</param>
    /// <param name="first">The member. Its Raft id must not be 0.</param>
    /// <returns>The log.</returns>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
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
    /// <param name="keys">The keys of the manager.</param>
    /// <param name="clusterId">The id of the cluster.</param>
    /// <param name="joined">The response of the leader.</param>
    /// <returns>The log.</returns>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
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
    /// Removes the log and the keys. Call this after a manager was demoted or removed. The log must be closed. If the removal is
    /// interrupted, the remaining files do not count as a manager, and the node can join again.
    /// </summary>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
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
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"the log of this manager cannot be used: {e.Message}", e);
        }
        catch (LogIOException e)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, $"the log of this manager cannot be used: {e.Message}", e);
        }
    }

    // The deletion must be durable before the Raft node starts. Otherwise the next start would treat this manager as new.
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
                $"the manager in {Path} cannot become the only manager: its log was damaged, and it has not received the log again. Use another "
                    + $"manager. If none is left, replace {LogName} and {ManagerKeys.FileName} by those of the newest directory in {OldLog.ParentName}, "
                    + "and try again. Or start a new cluster, and restore a backup"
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
                $"the manager in {Path} cannot become the only manager: "
                    + $"it was removed from the group, or it was still joining ({e.Message}). Use another manager, or "
                    + "start a new cluster and restore a backup",
                e
            );
        }

        ulong last = found.Log.LastIndex;
        found.Log.Write(state.Entries.Span[^(int)(state.HardState.Commit - last)..], state.HardState);
        found.Log.Sync();

        // The log already contains this change, but it is applied later. Remove the other members now, so that the manager does not wait
        // for them.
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

    // Reads the members from the snapshot and all entries. The members file can be older, or missing.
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
        options.AcceptsLostEnd = acceptsLostEnd;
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
            Losses = recovered.Losses,
            Backup = KeepsBackup ? BackupSnapshot : null,
        };
    }

    // Removes the files of an earlier manager, or of a start that failed.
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
