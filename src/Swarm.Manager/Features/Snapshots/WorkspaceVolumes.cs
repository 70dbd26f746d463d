// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Purpose = Swarm.Api.Ext.VolumeTransfer.Types.Purpose;
using State = Swarm.Api.Ext.DataOperationRecord.Types.State;

namespace Swarm.Manager;

/// <summary>Brings a workspace's named volumes to the node that restores it, and keeps the files that its restore replaces.</summary>
internal static class WorkspaceVolumes
{
    /// <summary>Finds the node of the volumes that can stay, if any can. A service's volume comes first, because it can't follow.</summary>
    /// <exception cref="SwarmException">A volume can neither stay nor be brought elsewhere.</exception>
    public static string? FindRequiredNode(IStoreReader state, DataOperationRecord operation)
    {
        string? required = operation
            .Volumes.Where(volume => volume.Identity.Length > 0 && state.Get<Node>(volume.NodeId) is { } node && !DataNodes.IsDrained(node))
            .MaxBy(volume => FindService(state, volume) is not null)
            ?.NodeId;
        foreach (VolumeTransfer volume in operation.Volumes)
        {
            Route(state, operation, volume, required);
        }

        return required;
    }

    /// <summary>Starts an operation for the volumes that the target lacks. Returns its ID, or an empty string if there are none.</summary>
    /// <remarks>It takes effect by itself, because the new container can be created only beside its volumes. It changes no files.</remarks>
    public static string Bring(IStoreTransaction tx, DataOperationRecord operation)
    {
        VolumeTransfer[] leaving =
        [
            .. operation.Volumes.Select(volume => Route(tx, operation, volume, operation.Target)).OfType<VolumeTransfer>(),
        ];
        if (leaving.Length == 0)
        {
            return "";
        }

        var spec = new DataOperationSpec
        {
            Id = tx.Ids.NewId(),
            TargetNodeId = operation.Target,
            MoveVolumes = new() { Volumes = { leaving.Select(static v => new VolumeReference { Name = v.Name, NodeId = v.NodeId }) } },
        };
        var child = new DataOperationRecord
        {
            Status = new DataOperation { Spec = spec },
            Volumes = { leaving },
            ParentId = operation.Id,
        };
        child.Steps.Add(DataOperationPlanner.ListSteps(child));
        OperationMachine.Start(tx, child);

        // All that is left of a lost volume is its latest snapshot, which may be newer than the one that the user has chosen.
        foreach (VolumeTransfer lost in leaving.Where(volume => volume.Purpose == Purpose.Create))
        {
            VolumeTransfer volume = operation.GetVolume(lost.Name);
            string latest = OwnVolumes.FindLocation(tx, lost.Name)?.SnapshotId ?? "";
            volume.SnapshotId = lost.SnapshotId;
            volume.TakenId = operation.Spec.SkipsUndo ? "" : WorkspaceProtection.FindLatest(latest, tx)?.Info.Id ?? "";
            volume.Purpose = Purpose.Read;
        }

        return spec.Id;
    }

    public static bool HaveArrived(IStoreReader state, DataOperationRecord operation)
    {
        if (DataOperationRecords.Find(state, operation.Workspace.ChildId) is not { } child)
        {
            return true;
        }

        if (child.Status.ErrorCode.Length > 0)
        {
            throw new SwarmException(Enum.Parse<SwarmErrorCode>(child.Status.ErrorCode), child.Status.Error);
        }

        foreach (VolumeTransfer brought in child.State == State.Working ? [] : child.Volumes)
        {
            VolumeTransfer volume = operation.GetVolume(brought.Name);
            volume.NodeId = child.Target;
            volume.Identity = child.GetNewIdentity(brought);
        }

        return child.State != State.Working;
    }

    /// <summary>Keeps the container and the volumes that a restore has replaced, as one snapshot if it can.</summary>
    public static void KeepForUndo(IStoreTransaction tx, DataOperationRecord operation, SandboxRecord record, ClusterTask model)
    {
        VolumeTransfer[] replaced = [.. operation.Volumes.Where(volume => SnapshotRecords.Find(tx, volume.TakenId) is not null)];
        if (SnapshotRecords.Find(tx, operation.Workspace.TakenId) is not { } container)
        {
            Array.ForEach(replaced, v =>
                KeptSnapshots.KeepForUndo(tx, operation, SnapshotRecords.Require(tx, v.TakenId), operation.Target)
            );
            return;
        }

        IEnumerable<SnapshotVolume> volumes = replaced.SelectMany(volume => Claim(tx, record, model, volume.Name, volume.TakenId));
        OwnVolumes.Set(tx, container, [.. OwnVolumes.GetAnonymous(container), .. volumes]);
        KeptSnapshots.KeepForUndo(tx, operation, container, volumeNodeId: "");
    }

    /// <summary>Notes that only this workspace writes to a volume, and returns the entries that put the volume into a snapshot.</summary>
    public static SnapshotVolume[] Claim(IStoreTransaction tx, SandboxRecord record, ClusterTask model, string name, string snapshotId)
    {
        Mount[] mounts = Array.FindAll(OwnVolumes.GetMounts(record, model, tx), mount => mount.Source == name);
        if (mounts.Length == 0 || OwnVolumes.FindLocation(tx, name)?.Clone() is not { } location)
        {
            return [];
        }

        if (location.Owner != record.Info.Id)
        {
            location.Owner = record.Info.Id;
            location.Lineage = location.Lineage.Length > 0 ? location.Lineage : tx.Ids.NewId();
            location.Era++;
            DataLocationController.Write(tx, DataLocationRecords.GetStandaloneId(name), location);
        }

        return Array.ConvertAll(mounts, mount => new SnapshotVolume
        {
            Name = name,
            Target = mount.Target,
            SnapshotId = snapshotId,
            Lineage = location.Lineage,
            Era = location.Era,
        });
    }

    private static Service? FindService(IStoreReader state, VolumeTransfer volume) =>
        state.All<Service>().FirstOrDefault(service => LocalVolumes.GetSources(service.Spec?.Task).Contains(volume.Name));

    // Decides how a volume gets to a node. Returns null if it is there, or if the new container is the first to mount it.
    private static VolumeTransfer? Route(IStoreReader state, DataOperationRecord operation, VolumeTransfer volume, string? nodeId)
    {
        if (DataOperationRecords.Find(state, DataOperationRecords.FindLock(state, volume.NodeId, volume.Name) ?? "") is { } holder)
        {
            throw holder.State == State.Stuck
                ? DataOperationPlanner.Refuse(holder.Status.Error)
                : new SwarmException(SwarmErrorCode.Unavailable, $"volume {volume.Name} is being copied");
        }

        bool exists = volume.Identity.Length > 0;
        if ((exists && volume.NodeId == nodeId) || (!volume.HasLocation && volume.SnapshotId.Length == 0))
        {
            return null;
        }

        if (FindService(state, volume) is { } service)
        {
            string place = $"its volume {volume.Name} is on node {DataNodes.GetName(state, volume.NodeId)}";
            throw new SwarmException(SwarmErrorCode.Unavailable, $"{place}, and belongs to service {service.Spec.Annotations.Name}");
        }

        DataLocation location = OwnVolumes.FindLocation(state, volume.Name) ?? new DataLocation();
        SnapshotInfo? latest = WorkspaceProtection.FindLatest(location.SnapshotId, state)?.Info;
        string chosen = volume.SnapshotId.Length == 0 && operation.Workspace.IsLatest ? latest?.Id ?? "" : volume.SnapshotId;
        bool mayReturn = state.Get<Node>(volume.NodeId) is { } node && DataNodes.IsDown(node);
        return WorkspaceFiles.FindCurrent(location, state) switch
        {
            _ when exists => volume.WithPurpose(Purpose.Move).WithSnapshotId(""),
            { } current => volume.WithPurpose(Purpose.Recover).WithSnapshotId(current.Info.Id),
            _ when chosen.Length > 0 && !mayReturn => volume.WithPurpose(Purpose.Create).WithSnapshotId(chosen),
            _ => throw Stale(state, volume, latest, mayReturn),
        };
    }

    private static SwarmException Stale(IStoreReader state, VolumeTransfer volume, SnapshotInfo? latest, bool mayReturn)
    {
        string loss = mayReturn
            ? $"is on node {DataNodes.GetName(state, volume.NodeId)}, which is down. {DataNodes.DescribeRemoval(state, volume.NodeId)}"
            : "is gone";
        string remedy = latest is null
            ? "It has no snapshot. To start with an empty volume, remove the workspace, and then call Volumes.RemoveLocalAsync"
            : $"Its latest snapshot, from {latest.CreatedAt.ToDateTimeOffset():u}, is older than its last use. To go back to that, run "
                + $"'swarmctl volume restore {volume.Name} {latest.Id}' (in C#: Volumes.RestoreAsync)";
        return new SwarmException(
            mayReturn ? SwarmErrorCode.Unavailable : SwarmErrorCode.FailedPrecondition,
            $"its volume {volume.Name} {loss}. {remedy}"
        );
    }
}
