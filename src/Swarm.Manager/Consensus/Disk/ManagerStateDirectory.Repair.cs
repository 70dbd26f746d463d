// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Raft;
using Swarm.Raft.Internal;
using Swarm.Raft.Storage;

namespace Swarm.Manager;

/// <content>Damaged files, and logs that must not be deleted. Both are moved to <c>old-logs</c>, with the layout of a state directory.</content>
public sealed partial class ManagerStateDirectory
{
    private string KeysPath => System.IO.Path.Combine(Path, ManagerKeys.FileName);

    /// <summary>Gets the Raft id of a node from the list of members. 0 if the list does not have it, or has no other member.</summary>
    /// <param name="nodeId">The id of this node.</param>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ulong FindRaftIdAmongOthers(string nodeId) =>
        TranslateErrors(() =>
        {
            var members = new RaftMemberTable();
            _members.LoadInto(members);
            return members.All.Count > 1 ? members.FindByNode(nodeId)?.RaftId ?? 0 : 0;
        });

    /// <summary>
    /// Opens the existing log, as <see cref="OpenLog"/> does. If it is damaged or missing and there are other managers, the manager gets an
    /// empty log with <see cref="HardState.Repair"/>.
    /// </summary>
    /// <param name="keys">The keys of the manager.</param>
    /// <param name="clusterId">The id of the cluster.</param>
    /// <param name="nodeId">The id of this node.</param>
    /// <param name="knownDamage">Damage that only the leader could show. Null if there is none.</param>
    /// <returns>The log. Null if there is none, and no other manager is known.</returns>
    /// <exception cref="SwarmException">As for <see cref="OpenLog"/>.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ManagerDisk? OpenOrRepairLog(ManagerKeys keys, string clusterId, string nodeId, string? knownDamage)
    {
        ArgumentNullException.ThrowIfNull(keys);
        ulong raftId = FindRaftIdAmongOthers(nodeId);
        var identity = new LogIdentity(clusterId, raftId);
        return TranslateErrors(() =>
        {
            try
            {
                if (raftId == 0)
                {
                    return OpenExisting(keys, acceptsLostEnd: false);
                }

                if (knownDamage is null && OpenExisting(keys, acceptsLostEnd: false) is { } intact)
                {
                    return intact;
                }
            }
            catch (LogCorruptedException e) when (e.CanRepair && raftId == 0)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"the log of this manager cannot be used: {e.File} is damaged at offset {e.Offset}: {e.Finding}. It knows no other manager that "
                        + "could repair it. Restore a backup into a new cluster. If only the last segment is damaged, you can continue without the "
                        + "last changes: copy the directory, then start once with --force-new-cluster (in C#: SwarmNodeOptions.ForceNewCluster)",
                    e
                );
            }
            catch (LogCorruptedException e) when (e.CanRepair)
            {
                knownDamage = $"{e.File} is damaged at offset {e.Offset}: {e.Finding}";
            }
            catch (LogKeyException e) when (raftId != 0)
            {
                knownDamage = $"{KeysPath} was missing, damaged or too old, so {e.File} cannot be read";
            }

            return BeginRepair(keys, identity, knownDamage ?? $"the files in {LogPath} are missing");
        });
    }

    /// <summary>Gets whether there is a log whose keys are damaged or missing.</summary>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool HasLostKeys() =>
        TranslateErrors(() =>
        {
            try
            {
                using ManagerKeys? keys = ManagerKeys.Inspect(Path, null, _files);
                return keys is null && !_files.Exists(JoiningPath) && HasLog();
            }
            catch (ManagerLockedException)
            {
                return false;
            }
            catch (SwarmException e)
            {
                return e.Reason == KeyFile.DamagedReason && !_files.Exists(JoiningPath);
            }
        });

    /// <summary>Replaces damaged or missing keys by new ones. <see cref="OpenOrRepairLog"/> then repairs the log that they cannot read.</summary>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void ReplaceKeys() =>
        TranslateErrors(() =>
        {
            new OldLog(_files, Path, LogName).Copy(KeysPath);
            ManagerKeys.Remove(Path, _files);
            ManagerKeys.Open(Path, null, _files, _random).Dispose();
            return true;
        });

    /// <summary>Moves the closed log to <c>old-logs</c>, with a copy of its keys. Call <see cref="Remove"/> next.</summary>
    /// <param name="reason">Why the log is not deleted. It is stored beside the files.</param>
    /// <returns>The directory with the files. Null if there was no log.</returns>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string? KeepLog(string reason) =>
        TranslateErrors(() =>
        {
            if (!HasKeys || !HasLog())
            {
                return null;
            }

            OldLog old = CopyKeysAndMembers();
            old.Move(LogPath, reason);
            return old.Path;
        });

    private ManagerDisk BeginRepair(ManagerKeys keys, LogIdentity identity, string damage)
    {
        OldLog old = CopyKeysAndMembers();
        old.Replace(LogOptions(LogPath), identity, damage, keys.Cipher);
        ManagerDisk disk = Open(keys, identity, _members.LoadInto);
        disk.RepairReason = $"{damage}. The old files are in {old.Path}";
        return disk;
    }

    private OldLog CopyKeysAndMembers()
    {
        var old = new OldLog(_files, Path, LogName);
        old.Copy(KeysPath);
        old.Copy(System.IO.Path.Combine(Path, MembersFile.Name));
        return old;
    }
}
