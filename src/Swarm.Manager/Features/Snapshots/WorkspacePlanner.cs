// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using static Swarm.Manager.DataOperationPlanner;
using Purpose = Swarm.Api.Ext.VolumeTransfer.Types.Purpose;

namespace Swarm.Manager;

/// <summary>Plans the snapshots and restores of workspaces.</summary>
internal static class WorkspacePlanner
{
    private const int MaxImageLength = 512;

    public static SandboxRecord Find(IStoreReader state, SandboxReference reference) =>
        SandboxRecords.Find(state, SandboxRecords.GetKey(reference.Id)) is { IsTombstone: false } record
        && SandboxRecords.Matches(record.Info, reference.TaskId)
            ? record
            : throw new SwarmException(SwarmErrorCode.NotFound, "the sandbox does not exist. It may have been removed or expired");

    /// <summary>Finds a workspace whose files can be read, now or once it has finished starting or stopping.</summary>
    public static SandboxRecord FindReadable(IStoreReader state, SandboxReference reference)
    {
        SandboxRecord record = Find(state, reference);
        bool isAway =
            record.Info.NodeId.Length > 0
            && WorkspaceFiles.FindCurrent(record, state) is null
            && !WorkspaceFiles.CanSnapshot(state.Get<Node>(record.Info.NodeId));
        return record.Info switch
        {
            { CanSuspend: false } => throw Refuse("only a sandbox that was created with SuspendWhenIdle has snapshots"),
            { Exit: not null } => throw Refuse($"the sandbox's files can't be read: {record.Info.Message}"),
            _ when isAway => throw Refuse(
                $"the sandbox's files can't be read: {WorkspaceProtection.Describe(record, state).Protection.Message}"
            ),
            _ => record,
        };
    }

    public static void PlanSnapshot(IStoreReader state, DataOperationRecord operation)
    {
        SandboxRecord record = FindReadable(state, operation.Spec.SnapshotSandbox);

        // A backup saves each volume once, by itself.
        if (!operation.Spec.IsTemporary && WorkspaceTasks.FindModel(record, state) is { } model)
        {
            IEnumerable<string> own = OwnVolumes.GetMounts(record, model, state).Select(static mount => mount.Source).Distinct();
            operation.Volumes.Add(own.Select(name => ToTransfer(state, model, name)).Where(static volume => volume.HasLocation));
        }
    }

    /// <summary>Plans the restore or the change of image that a user has asked for.</summary>
    public static void PlanRestore(IStoreTransaction tx, DataOperationRecord operation, SnapshotContext context)
    {
        DataOperationSpec spec = operation.Spec;
        SandboxRecord record = Find(tx, spec.RestoreSandbox);
        SandboxLifecycle.Observe(record, tx, tx.Now);
        ClusterTask? model = WorkspaceTasks.FindModel(record, tx);
        SnapshotRecord chosen;
        if (spec.Image.Length > 0)
        {
            SwarmException.Require(
                UntrustedText.IsPrintable(spec.Image, MaxImageLength),
                $"an image name can have up to {MaxImageLength} characters"
            );
            SwarmException.Require(
                spec.SnapshotId.Length == 0 && !spec.SkipsUndo,
                "a new image takes no snapshot, and keeps the old files"
            );
            WorkspaceRestores.RequireRestorable(tx, record, reservation: null);
            FindReadable(tx, spec.RestoreSandbox);
            chosen = new SnapshotRecord
            {
                Info = new SnapshotInfo { Image = spec.Image },
                Task = WorkspaceTasks.WithImage(model!, spec.Image),
                Reservation = WorkspaceRestores.GetReservation(model!),
            };
        }
        else
        {
            chosen = WorkspaceRestores.RequireSnapshot(
                tx,
                spec.SnapshotId,
                operation.Owner.Length > 0 ? operation.Owner : null,
                spec.OmitsVolumes
            );
            WorkspaceRestores.RequireRestorable(tx, record, chosen.Reservation);
            RequireSameImage(tx, spec, record, chosen);
            RequireSavable(tx, spec, record);
        }

        SnapshotRecord own = WorkspaceRestores.Adopt(tx, chosen, record, model ?? chosen.Task).WithIsPart(true);
        own.Info.IsAutomatic = false;
        context.Add(tx, own);
        operation.Workspace = new WorkspaceTransfer
        {
            SnapshotId = own.Info.Id,
            IsLatest = chosen.Info is { IsAutomatic: true, IsUndo: false } && !spec.OmitsVolumes,
            StartedAt = tx.Now,
        };
        AddVolumes(tx, operation);
    }

    /// <summary>Plans the restore that a resume is waiting for, and gives the workspace to it. The caller saves the workspace.</summary>
    public static DataOperationRecord PlanResume(IStoreTransaction tx, SandboxRecord record)
    {
        var spec = new DataOperationSpec
        {
            Id = tx.Ids.NewId(),
            RestoreSandbox = new SandboxReference { Id = record.Info.Id, TaskId = record.Info.TaskId },
            AllowsImageChange = true,
        };
        var operation = new DataOperationRecord
        {
            Status = new DataOperation { Spec = spec },
            Workspace = new WorkspaceTransfer
            {
                SnapshotId = record.RestoreId,
                IsRecovery = record.RestoreId == record.SnapshotId,
                StartedAt = tx.Now,
            },
        };

        // RestoreSandbox leaves a user's choice in the record. Until that takes effect, the container still has the current files.
        record.RestoreId = operation.Workspace.IsRecovery ? record.RestoreId : "";
        record.OperationId = spec.Id;
        AddVolumes(tx, operation, record);
        operation.Steps.Add(ListSteps(operation));
        return operation;
    }

    /// <summary>Gets the task for a workspace's new container.</summary>
    public static ClusterTask GetModel(IStoreReader state, SandboxRecord record, SnapshotRecord snapshot) =>
        WorkspaceTasks.WithImage(WorkspaceTasks.FindModel(record, state) ?? snapshot.Task, snapshot.Task.Spec.Container.Image);

    /// <summary>Lists the named volumes that a restored workspace mounts, and marks those that go back with it.</summary>
    public static void AddVolumes(IStoreReader state, DataOperationRecord operation, SandboxRecord? record = null)
    {
        record ??= Find(state, operation.Spec.RestoreSandbox);
        operation.Volumes.Clear();
        if (SnapshotRecords.Find(state, operation.Workspace.SnapshotId) is not { } snapshot)
        {
            return;
        }

        ClusterTask model = GetModel(state, record, snapshot);
        foreach (string name in LocalVolumes.GetFollowedSources(model))
        {
            VolumeTransfer volume = ToTransfer(state, model, name);
            volume.SnapshotId = operation.Workspace.IsRecovery ? "" : FindFiles(state, record, snapshot, name) ?? "";
            volume.Purpose = volume.SnapshotId.Length > 0 ? Purpose.Replace : Purpose.Read;
            operation.Volumes.Add(volume);
        }
    }

    /// <summary>Finds the record with the files that a volume goes back to. Returns null if that would undo someone else's writes.</summary>
    public static string? FindFiles(IStoreReader state, SandboxRecord record, SnapshotRecord snapshot, string volume) =>
        OwnVolumes
            .GetMounts(record, GetModel(state, record, snapshot), state)
            .Where(mount => mount.Source == volume)
            .Select(mount => OwnVolumes.Find(snapshot.Volumes, mount))
            .FirstOrDefault(saved =>
                saved is not null && OwnVolumes.MayGoBack(OwnVolumes.FindLocation(state, volume), saved, record.Info.Id)
            )
            ?.SnapshotId;

    /// <summary>Keeps an undo from bringing back an image that was replaced, perhaps for its security holes.</summary>
    public static void RequireSameImage(IStoreReader state, DataOperationSpec spec, SandboxRecord record, SnapshotRecord snapshot)
    {
        // A tag can have moved, so only the content tells.
        string? current =
            record.ImageFingerprint.Length > 0
                ? record.ImageFingerprint
                : SnapshotRecords.Find(state, record.SnapshotId)?.Image?.Fingerprint;
        bool hasSameName = snapshot.Info.Image == record.Info.Image;
        if (!spec.AllowsImageChange && spec.Image.Length == 0 && (current is null ? !hasSameName : current != snapshot.Image.Fingerprint))
        {
            string other = hasSameName ? "another version of it" : record.Info.Image;
            throw Refuse(
                $"the snapshot has the image {snapshot.Info.Image}, and the workspace has {other}. To go back to that image too, add "
                    + "--allow-image-change (in C#: RestoreOptions.AllowImageChange)"
            );
        }
    }

    /// <summary>Keeps a restore from deleting a container that it can't save first.</summary>
    public static void RequireSavable(IStoreReader state, DataOperationSpec spec, SandboxRecord record)
    {
        bool hasOnlyCopy = WorkspaceFiles.FindLoss(record, state) is null && WorkspaceFiles.FindCurrent(record, state) is null;
        if (hasOnlyCopy && !spec.SkipsUndo && !WorkspaceFiles.CanSnapshot(state.Get<Node>(record.Info.NodeId)))
        {
            throw Refuse(
                $"only node {DataNodes.GetName(state, record.Info.NodeId)} has the workspace's current files, and it can't save them now. "
                    + $"Try again when it is back. {OperationCalls.SkipAdvice}"
            );
        }
    }

    private static VolumeTransfer ToTransfer(IStoreReader state, ClusterTask model, string name)
    {
        DataLocation? location = DataLocationRecords.FindFollowed(model, name, state.All<Service>(), state.Get<Resource>);
        return new VolumeTransfer
        {
            Name = name,
            NodeId = location is null ? "" : VolumeUsers.FindNodeId(state, location),
            RecordedIdentity = location?.Identity ?? "",
            HasLocation = location is not null,
        };
    }
}
