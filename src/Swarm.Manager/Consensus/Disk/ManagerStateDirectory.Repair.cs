// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Text;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Raft;
using Swarm.Raft.Internal;
using Swarm.Raft.Storage;

namespace Swarm.Manager;

/// <content>Damaged files, and logs that must not be deleted. Both are moved to <c>old-logs</c>, with the layout of a state directory.</content>
public sealed partial class ManagerStateDirectory
{
    // A file with a problem that the files of the log do not show. It starts with one of these prefixes.
    private const string ProblemName = "raft-problem";
    private const string Lost = "lost: ";
    private const string Contradicted = "contradicted: ";
    private const string Recovering = "recovering: ";
    private const int MaxProblemBytes = 4096;

    // The content of this file, while the disk is too full for it.
    private string? _unsavedProblem;

    private string KeysPath => System.IO.Path.Combine(Path, ManagerKeys.FileName);

    private string ProblemPath => System.IO.Path.Combine(Path, ProblemName);

    /// <summary>Stores that the leader has shown the log to be wrong. The next start repairs lost entries. Any other such log is never deleted.</summary>
    /// <param name="problem">The reason why the Raft node has stopped.</param>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void SaveProblem(RaftStateException problem)
    {
        ArgumentNullException.ThrowIfNull(problem);
        string text = (problem.HasLostEntries ? Lost : Contradicted) + problem.Message;
        try
        {
            SaveProblem(text);
        }
        catch (LogIOException)
        {
            _unsavedProblem = text;
        }
    }

    /// <summary>Gets how the log has contradicted a leader. Null if it has not.</summary>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string? FindContradiction() => TranslateErrors(() => FindProblem(Contradicted));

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
    /// <returns>The log. Null if there is none, and no other manager is known.</returns>
    /// <exception cref="SwarmException">As for <see cref="OpenLog"/>.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ManagerDisk? OpenOrRepairLog(ManagerKeys keys, string clusterId, string nodeId)
    {
        ArgumentNullException.ThrowIfNull(keys);
        ulong raftId = FindRaftIdAmongOthers(nodeId);
        var identity = new LogIdentity(clusterId, raftId);
        return TranslateErrors(() =>
        {
            string? knownDamage = FindProblem(Lost);
            try
            {
                if (raftId == 0)
                {
                    DeleteProblem();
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
                    $"the log of this manager cannot be used: {Describe(e)}. It knows no other manager that could repair it. "
                        + "If there are others, start them, and demote this node: hosts with Peers do that by themselves. "
                        + "If it was the only manager, restore a backup into a new cluster. If only the last changes are damaged, you can continue without them: "
                        + "start once with --force-new-cluster (in C#: SwarmNodeOptions.Recovery.ForceNewCluster). This fails if more is damaged",
                    e
                );
            }
            catch (LogCorruptedException e) when (e.CanRepair)
            {
                knownDamage = Describe(e);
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

    private static string Describe(LogCorruptedException e) => $"{e.File} is damaged at offset {e.Offset}: {e.Finding}";

    private ManagerDisk? OpenWithoutLostEnd(ManagerKeys keys)
    {
        try
        {
            return OpenExisting(keys, acceptsLostEnd: false);
        }
        catch (LogCorruptedException e) when (e.CanRepair)
        {
            RaftDisk.Inspect(CreateLogOptions(keys, acceptsLostEnd: true));
            CopyKeysAndMembers().CopyLog(LogPath, Describe(e));

            // From now on the log looks intact. After a crash, it must not vote in its old group.
            SaveProblem(Lost + Describe(e));
            return OpenExisting(keys, acceptsLostEnd: true);
        }
    }

    private void SaveProblem(string text) => ManagerKeys.Replace(_files, ProblemPath, Encoding.UTF8.GetBytes(text));

    private string? FindProblem(string kind)
    {
        string text = _unsavedProblem ?? "";
        if (text.Length == 0 && _files.Exists(ProblemPath))
        {
            using IBlockFile file = _files.Open(ProblemPath, writable: false);
            byte[] bytes = new byte[MaxProblemBytes];
            text = Encoding.UTF8.GetString(bytes, 0, file.ReadAt(0, bytes));
        }

        return text.StartsWith(kind, StringComparison.Ordinal) ? text[kind.Length..] : null;
    }

    private void DeleteProblem()
    {
        _unsavedProblem = null;
        if (_files.Exists(ProblemPath))
        {
            _files.Delete(ProblemPath);
            _files.SyncDirectory(Path);
        }
    }

    private ManagerDisk BeginRepair(ManagerKeys keys, LogIdentity identity, string damage)
    {
        OldLog old = CopyKeysAndMembers();
        old.Replace(CreateLogOptions(keys), identity, damage);
        DeleteProblem();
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
