// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Text;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Raft;
using Swarm.Raft.Internal;
using Swarm.Raft.Storage;

namespace Swarm.Manager;

/// <content>
/// Handles corrupt files and logs that must be preserved. Both are moved to <c>old-logs</c>, keeping the state directory layout.
/// </content>
public sealed partial class ManagerStateDirectory
{
    // A marker file for problems that can't be detected from the log files. Its content starts with one of the prefixes below.
    private const string ProblemName = "raft-problem";
    private const string Lost = "lost: ";
    private const string Contradicted = "contradicted: ";
    private const string Recovering = "recovering: ";
    private const int MaxProblemBytes = 4096;

    // The marker's content, held in memory if the disk is too full to write it.
    private string? _unsavedProblem;

    private string KeysPath => System.IO.Path.Combine(Path, ManagerKeys.FileName);

    private string ProblemPath => System.IO.Path.Combine(Path, ProblemName);

    /// <summary>
    /// Records that the log is inconsistent with the leader's. Lost entries are repaired at the next startup; for any other conflict, the
    /// log is preserved.
    /// </summary>
    /// <param name="problem">The exception that stopped the Raft node.</param>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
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

    /// <summary>Describes how the log conflicted with a leader's, or returns null if it never did.</summary>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string? FindLogConflict() => TranslateErrors(() => FindProblem(Contradicted));

    /// <summary>Gets a node's Raft ID from the member list, or 0 if the node is not listed or is the only member.</summary>
    /// <param name="nodeId">This node's ID.</param>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ulong FindRaftIdInMultiManagerCluster(string nodeId) =>
        TranslateErrors(() =>
        {
            var members = new RaftMemberTable();
            _members.LoadInto(members);
            return members.All.Count > 1 ? members.FindByNode(nodeId)?.RaftId ?? 0 : 0;
        });

    /// <summary>
    /// Opens the existing log, like <see cref="OpenLog"/>. If it is corrupt or missing and there are other managers, replaces it with an
    /// empty log marked with <see cref="HardState.Repair"/>.
    /// </summary>
    /// <param name="keys">The manager's keys.</param>
    /// <param name="clusterId">The cluster ID.</param>
    /// <param name="nodeId">This node's ID.</param>
    /// <returns>The log, or null if there is none and no other manager is known.</returns>
    /// <exception cref="SwarmException">See <see cref="OpenLog"/>.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ManagerDisk? OpenOrRepairLog(ManagerKeys keys, string clusterId, string nodeId)
    {
        ArgumentNullException.ThrowIfNull(keys);
        ulong raftId = FindRaftIdInMultiManagerCluster(nodeId);
        var identity = new LogIdentity(clusterId, raftId);
        return TranslateErrors(() =>
        {
            string? knownCorruption = FindProblem(Lost);
            try
            {
                if (raftId == 0)
                {
                    DeleteProblem();
                    return OpenExisting(keys, acceptsLostEnd: false);
                }

                if (knownCorruption is null && OpenExisting(keys, acceptsLostEnd: false) is { } intact)
                {
                    return intact;
                }
            }
            catch (LogCorruptedException e) when (e.CanRepair && raftId == 0)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"this manager's log is unusable: {Describe(e)}. It knows of no other manager that could repair it. "
                        + "If there are others, start them and demote this node (hosts with Peers do this automatically). "
                        + "If it was the only manager, restore a backup into a new cluster. "
                        + "If only the most recent changes are corrupt, you can continue without them: "
                        + "start once with --force-new-cluster (in C#: SwarmNodeOptions.Recovery.ForceNewCluster). "
                        + "This fails if the corruption goes further",
                    e
                );
            }
            catch (LogCorruptedException e) when (e.CanRepair)
            {
                knownCorruption = Describe(e);
            }
            catch (LogKeyException e) when (raftId != 0)
            {
                knownCorruption = $"{KeysPath} was missing, corrupt or out of date, so {e.File} cannot be read";
            }

            return BeginRepair(keys, identity, knownCorruption ?? $"the files in {LogPath} are missing");
        });
    }

    /// <summary>Gets whether a log exists but its keys are corrupt or missing.</summary>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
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
                return e.Reason == KeyFile.CorruptReason && !_files.Exists(JoiningPath);
            }
        });

    /// <summary>
    /// Replaces corrupt or missing keys. The new keys can't decrypt the existing log, so <see cref="OpenOrRepairLog"/> then repairs it.
    /// </summary>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void ReplaceKeys() =>
        TranslateErrors(() =>
        {
            new LogArchive(_files, Path, LogName).Copy(KeysPath);
            ManagerKeys.Remove(Path, _files);
            ManagerKeys.Open(Path, null, _files, _random).Dispose();
            return true;
        });

    /// <summary>Moves the closed log to <c>old-logs</c>, with a copy of its keys. Call <see cref="Remove"/> next.</summary>
    /// <param name="reason">Why the log is being kept. Saved alongside the files.</param>
    /// <returns>The directory containing the files, or null if there was no log.</returns>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.Unavailable"/>: a disk operation failed.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string? ArchiveLog(string reason) =>
        TranslateErrors(() =>
        {
            if (!HasKeys || !HasLog())
            {
                return null;
            }

            LogArchive old = CopyKeysAndMembers();
            old.Move(LogPath, reason);
            return old.Path;
        });

    private static string Describe(LogCorruptedException e) => $"{e.File} is corrupt at offset {e.Offset}: {e.Detail}";

    private ManagerDisk? OpenDiscardingCorruptTail(ManagerKeys keys)
    {
        try
        {
            return OpenExisting(keys, acceptsLostEnd: false);
        }
        catch (LogCorruptedException e) when (e.CanRepair)
        {
            RaftDisk.Inspect(CreateLogOptions(keys, acceptsLostEnd: true));
            CopyKeysAndMembers().CopyLog(LogPath, Describe(e));

            // The log will look intact after this. Record the loss first, so that the manager can't vote in its old group after a crash.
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

    private ManagerDisk BeginRepair(ManagerKeys keys, LogIdentity identity, string corruption)
    {
        LogArchive old = CopyKeysAndMembers();
        old.Replace(CreateLogOptions(keys), identity, corruption);
        DeleteProblem();
        ManagerDisk disk = Open(keys, identity, _members.LoadInto);
        disk.RepairReason = $"{corruption}. The old files are in {old.Path}";
        return disk;
    }

    private LogArchive CopyKeysAndMembers()
    {
        var old = new LogArchive(_files, Path, LogName);
        old.Copy(KeysPath);
        old.Copy(System.IO.Path.Combine(Path, MembersFile.Name));
        return old;
    }
}
