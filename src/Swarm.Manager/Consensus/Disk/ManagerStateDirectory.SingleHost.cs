// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Text;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Raft;
using Swarm.Raft.Internal;
using Swarm.Raft.Storage;
using Swarm.Store;

namespace Swarm.Manager;

/// <content>Recovery for a single host, which has no other manager to repair its log.</content>
public sealed partial class ManagerStateDirectory
{
    private const string BackupName = "state-backup";

    /// <summary>Gets whether to keep a consistent backup in this directory while this is the only manager. The default is false.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool KeepsBackup { get; init; }

    private StandaloneSnapshot BackupSnapshot => new(_files, System.IO.Path.Combine(Path, BackupName));

    /// <summary>
    /// Opens the log of a cluster's only manager. If the log is unusable and the operator consents, rebuilds it from the backup or from
    /// the intact part of the log, whichever is newer.
    /// </summary>
    /// <param name="keys">The manager's keys.</param>
    /// <param name="clusterId">The cluster ID.</param>
    /// <param name="acceptedPoint">The recovery point that the operator has accepted, or null.</param>
    /// <returns>The log, or null if the directory keeps no backup or this manager is not known to be the only one.</returns>
    /// <exception cref="SwarmException">See <see cref="OpenLog"/>. The message names the recovery point, if there is one.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ManagerDisk? OpenOrRecoverAsSoleManager(ManagerKeys keys, string clusterId, string? acceptedPoint)
    {
        ArgumentNullException.ThrowIfNull(keys);
        ArgumentException.ThrowIfNullOrEmpty(clusterId);
        return KeepsBackup ? TranslateErrors(() => OpenAsSoleManager(keys, clusterId, acceptedPoint)) : null;
    }

    // Files from a newer version or another member are intact, and must not be replaced.
    private static bool IsUnreadable(Exception error) =>
        error is LogKeyException
        || (error is LogCorruptedException corrupted && corrupted.Problem is LogProblem.Corrupt or LogProblem.NoLog);

    private static RecoveryPoint? ReadIfIntact(Func<RecoveryPoint> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (IsUnreadable(e))
        {
            return null;
        }
    }

    private ManagerDisk? OpenAsSoleManager(ManagerKeys keys, string clusterId, string? acceptedPoint)
    {
        var members = new RaftMemberTable();
        _members.LoadInto(members);
        if (members.All.Count != 1)
        {
            return null;
        }

        string? corruption = FindProblem(Recovering);
        try
        {
            if (corruption is null)
            {
                DeleteProblem();
                if (OpenExisting(keys, acceptsLostEnd: false) is { } intact)
                {
                    return intact;
                }
            }
        }
        catch (Exception e) when (IsUnreadable(e))
        {
            corruption = e is LogCorruptedException corrupt ? Describe(corrupt) : $"{KeysPath} cannot decrypt the log";
        }

        corruption ??= $"the files in {LogPath} are missing";
        var identity = new LogIdentity(clusterId, members.All[0].RaftId);
        string problem = $"the state in {Path} is corrupt, or was copied while the host was running ({corruption})";
        RecoveryPoint point = FindRecoveryPoint(keys)
            ?? throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{problem}, and {BackupName} is missing or unreadable. Restore another copy of the whole directory"
            );
        string name = point.GetName(identity, corruption);
        if (name != acceptedPoint)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{problem}. The host can recover from {point.Describe()}. Any later changes would be lost: jobs enqueued since then "
                    + "would disappear, and jobs completed since then would run again. If the clock has been set back, fencing tokens "
                    + "could decrease: correct it first, or set LeaseOptions.MinFencingToken above the highest token in your database. "
                    + "To accept the loss, set "
                    + $"SwarmNodeOptions.Recovery.ForceNewClusterFrom to '{name}'. The current files will be kept in {LogArchive.ParentName}"
            );
        }

        string kept = Rebuild(keys, identity, members, point, corruption);
        ManagerDisk disk = Open(keys, identity, _members.LoadInto);
        disk.Losses = [$"recovered from {point.Describe()}. Any later changes are lost. The old files are in {kept}"];
        return disk;
    }

    private RecoveryPoint? FindRecoveryPoint(ManagerKeys keys)
    {
        RecoveryPoint?[] points = [BackupSnapshot.Exists ? ReadIfIntact(ReadBackup) : null, ReadIfIntact(ReadLog)];
        return points.OfType<RecoveryPoint>().Where(static p => p.State.Index > 0).MaxBy(static p => (p.Term, p.State.Index));

        RecoveryPoint ReadBackup()
        {
            using SnapshotReadStream content = BackupSnapshot.Open(keys.Cipher);
            return new RecoveryPoint("its backup", content.Metadata.Term, new SnapshotReader(content).ReadState(content.Metadata.Index));
        }

        RecoveryPoint ReadLog()
        {
            RaftDiskOptions options = CreateLogOptions(keys, acceptsLostEnd: true);
            RaftInitialState found = RaftDisk.Inspect(options).State;
            using SnapshotReadStream? content = found.Snapshot.Index == 0 ? null : RaftDisk.OpenSnapshot(options, found.Snapshot);

            // The stored commit index can lag. With a single voter, every entry on disk may have been acknowledged.
            var committed = new RaftInitialState
            {
                HardState = found.HardState with { Commit = ulong.MaxValue },
                Snapshot = found.Snapshot,
                Entries = found.Entries,
            };
            return new RecoveryPoint("the intact part of its log", found.HardState.Term, StoreReplay.Run(committed, content));
        }
    }

    private string Rebuild(ManagerKeys keys, LogIdentity identity, RaftMemberTable members, RecoveryPoint point, string corruption)
    {
        // The higher term changes the name of every later recovery point, so the operator's consent works only once.
        var metadata = new SnapshotMetadata(point.State.Index, point.Term + 1, new ConfState([identity.Member]));
        _files.CreateDirectory(LogPath);
        LogArchive old = CopyKeysAndMembers();
        old.Copy(BackupSnapshot.FilePath);

        // If the rebuild is interrupted, the backup still holds the recovery point, and the half-built log must not pass as intact.
        BackupSnapshot.Replace(keys.Cipher, metadata, WriteState);
        SaveProblem(Recovering + "an earlier recovery was interrupted");
        old.Move(LogPath, corruption);
        old.Clear(LogPath);
        using (RaftDisk log = RaftDisk.Open(CreateLogOptions(keys), identity, out _))
        {
            using SnapshotWriteStream snapshot = log.BeginSnapshot(metadata);
            WriteState(snapshot);
            snapshot.Complete();
            new RaftDiskStorage(log).InstallSnapshot(metadata, new HardState(metadata.Term, 0, metadata.Index));
        }

        DeleteProblem();
        return old.Path;

        void WriteState(Stream content) => SnapshotWriter.Write(content, members.ToSnapshot(), point.State);
    }

    private sealed record RecoveryPoint(string Source, ulong Term, StoreView State)
    {
        public string GetName(LogIdentity identity, string corruption)
        {
            string facts = string.Create(CultureInfo.InvariantCulture, $"{identity.Member} {Term} {State.Index} {corruption}");
            return string.Create(CultureInfo.InvariantCulture, $"point-{Crc32C.Append(Crc32C.Start, Encoding.UTF8.GetBytes(facts)):x8}");
        }

        public string Describe()
        {
            long? seconds = SnapshotFields.All.SelectMany(kind => kind.GetObjects(State)).Max(static o => o.Meta?.UpdatedAt?.Seconds);
            DateTimeOffset time = DateTimeOffset.FromUnixTimeSeconds(seconds ?? 0);
            return string.Create(CultureInfo.InvariantCulture, $"{Source}, which contains changes up to {time:u}");
        }
    }
}
