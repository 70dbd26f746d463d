// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using static Swarm.Manager.DataOperationPlanner;
using Kind = Swarm.Api.Ext.OperationStep.Types.Kind;
using Purpose = Swarm.Api.Ext.VolumeTransfer.Types.Purpose;
using State = Swarm.Api.Ext.DataOperationRecord.Types.State;

namespace Swarm.Manager;

/// <summary>The steps that lock an operation's volumes, stop their users, and make it take effect.</summary>
internal static class VolumeSteps
{
    /// <summary>Refuses volumes with a user that would not come back after being stopped, or that can't follow them.</summary>
    public static void RequireStoppable(IStoreReader state, DataOperationRecord operation)
    {
        foreach (VolumeTransfer volume in operation.Locked.Where(v => !DataNodes.IsDown(state.Get<Node>(v.NodeId))))
        {
            bool isMove = volume.Purpose == Purpose.Move;
            ClusterTask[] tasks = GetTasks(state, volume);
            SandboxRecord[] workspaces = VolumeUsers.GetWorkspaces(state, tasks);
            foreach (ClusterTask task in tasks.Where(static task => task.DesiredState < TaskState.Remove))
            {
                ServiceSpec? service = state.Get<Service>(task.ServiceId)?.Spec;
                string ownerId = TaskSettings.GetResumedTaskId(task) ?? task.Id;
                bool isWorkspace = Array.Exists(workspaces, r => r.Info.TaskId == ownerId || r.RestoringTaskId == ownerId);
                string? user = service switch
                {
                    null when TaskSettings.IsStandalone(task) && !isWorkspace && (isMove || task.MustRun()) =>
                        $"{VolumeUsers.Describe(state, [ownerId])}. Remove that first",
                    not null when task.JobIteration is not null && task.MustRun() =>
                        $"batch job {service.Annotations.Name}. Wait for it to finish",
                    { Global: not null } when isMove && task.MustRun() =>
                        $"global service {service.Annotations.Name}, which has one on each node",
                    not null
                        when task.MustRun() && state.Get<Node>(volume.NodeId)!.Spec?.Availability == NodeSpec.Types.Availability.Pause =>
                        $"service {service.Annotations.Name}, which could not start again on a paused node. Activate or drain the node first",
                    _ => null,
                };
                if (user is not null)
                {
                    throw Refuse($"volume {volume.Name} is in use by {user}");
                }

                if (task.Spec.Container.Mounts.Any(m => m.Source == volume.Name && m.VolumeOptions?.DriverConfig?.Options.Count > 0))
                {
                    throw Refuse(
                        $"volume {volume.Name} has driver options, so its files may be stored elsewhere. Copy them where they are stored"
                    );
                }
            }
        }
    }

    /// <summary>Locks the volumes on both nodes, and stops their users. Returns false if another operation is about to release one.</summary>
    public static bool TryStop(IStoreTransaction tx, DataOperationRecord operation, WorkspaceSteps? workspace)
    {
        workspace?.KeepSharedVolumes();
        (VolumeTransfer Volume, string NodeId, DataOperationRecord? Holder)[] locks =
        [
            .. from volume in operation.Locked
            from nodeId in new[] { volume.NodeId, operation.Target }.Distinct()
            where tx.Get<Node>(nodeId) is not null
            let holder = DataOperationRecords.FindLock(tx, nodeId, volume.Name) ?? ""
            select (volume, nodeId, holder == operation.Id ? null : DataOperationRecords.Find(tx, holder)),
        ];
        if (Array.Exists(locks, static found => found.Holder?.Status.Step == DataOperation.Types.Step.Cleaning))
        {
            return false;
        }

        RequireUnchanged(tx, operation);
        RequireStoppable(tx, operation);
        foreach ((VolumeTransfer volume, string nodeId, DataOperationRecord? holder) in locks)
        {
            if (holder is not null)
            {
                TakeOver(tx, operation, volume, DataOperationRecords.Find(tx, holder.Id)!, nodeId);
            }

            DataOperationRecords.SetLock(tx, nodeId, volume.Name, operation.Id);
        }

        StopUsers(tx, [.. operation.Locked.SelectMany(volume => GetTasks(tx, volume)).DistinctBy(static task => task.Id)]);
        return true;
    }

    public static bool HaveStopped(IStoreReader state, DataOperationRecord operation) =>
        operation.Locked.All(volume =>
        {
            if (DataNodes.IsDown(state.Get<Node>(volume.NodeId)))
            {
                return volume.Identity.Length == 0 ? true : throw Down(state, volume.NodeId);
            }

            // A global service's next task has its node from the start.
            return !Array.Exists(GetTasks(state, volume), static t => t.HoldsResources() && t.ObservedState() >= TaskState.Assigned);
        });

    /// <summary>Gets the step that undoes the writing of a volume.</summary>
    public static OperationStep GetUndo(DataOperationRecord operation, VolumeTransfer volume) =>
        new()
        {
            Kind = operation.IsInPlace(volume) ? Kind.RollBack : Kind.Delete,
            Volume = volume.Name,
            NodeId = operation.Target,
            Identity = operation.GetNewIdentity(volume),
        };

    /// <summary>Gets the step that deletes a volume where it was. Without an identity, it could be anyone's, so it stays.</summary>
    public static IEnumerable<OperationStep> GetCleanup(DataOperationRecord operation) =>
        from volume in operation.Volumes
        let identity = volume.Identity.Length > 0 ? volume.Identity : volume.RecordedIdentity
        where volume.Purpose is Purpose.Move or Purpose.Recover && volume.NodeId != operation.Target && identity.Length > 0
        select new OperationStep
        {
            Kind = Kind.Delete,
            Volume = volume.Name,
            NodeId = volume.NodeId,
            Identity = identity,
        };

    /// <summary>Makes the operation take effect for its volumes, and returns the steps that are then left.</summary>
    public static IEnumerable<OperationStep> Switch(IStoreTransaction tx, DataOperationRecord operation)
    {
        foreach (VolumeTransfer volume in operation.Locked.Where(static volume => volume.Purpose == Purpose.Read))
        {
            KeptSnapshots.Publish(tx, operation, SnapshotRecords.Share(SnapshotRecords.Require(tx, volume.TakenId), tx.Ids.NewId(), false));
        }

        RequireUnchanged(tx, operation);
        foreach (VolumeTransfer volume in operation.Written)
        {
            Node? target = tx.Get<Node>(operation.Target);
            if (volume.NodeId != operation.Target)
            {
                ReleaseContainers(tx, volume);
            }

            // All that is left of a lost volume is its latest snapshot, which may be newer than the one that the user has chosen.
            DataLocation? lost = volume.Identity.Length == 0 && !operation.Spec.SkipsUndo ? OwnVolumes.FindLocation(tx, volume.Name) : null;
            SnapshotRecord? replaced = SnapshotRecords.Find(tx, volume.TakenId)
                ?? WorkspaceProtection.FindLatest(lost?.SnapshotId ?? "", tx);
            SnapshotRecord[] earlier = VolumeUsers.FindUndo(tx, volume.Name, volume.NodeId);
            MoveLocations(tx, operation, volume, DataNodes.IsDown(target) ? throw Down(tx, operation.Target) : target);
            foreach (SnapshotRecord undo in earlier)
            {
                SnapshotRecords.Update(tx, undo.Info.Id, stored => stored.VolumeNodeId = operation.Target);
            }

            if (operation.Spec.RestoreVolume is not null && replaced is not null && replaced.Info.Id != volume.SnapshotId)
            {
                KeptSnapshots.KeepForUndo(tx, operation, replaced, operation.Target);
            }
        }

        return GetCleanup(operation);
    }

    private static SwarmException Down(IStoreReader state, string nodeId) =>
        new(SwarmErrorCode.Unavailable, $"node {DataNodes.GetName(state, nodeId)} is down");

    private static ClusterTask[] GetTasks(IStoreReader state, VolumeTransfer volume) =>
        VolumeUsers.GetTasks(state, volume.NodeId, [volume.Name]);

    // Minutes can pass between a plan and its lock. Meanwhile, a node that was down can come back, and a task can write there.
    private static void RequireUnchanged(IStoreReader state, DataOperationRecord operation)
    {
        foreach (VolumeTransfer volume in operation.Written)
        {
            bool hasMoved =
                volume.HasLocation && VolumeUsers.GetLocations(state, volume.Name).Length > 0 && GetLocations(state, volume).Length == 0;
            DataLocation? location = volume.Purpose == Purpose.Recover ? OwnVolumes.FindLocation(state, volume.Name) : null;
            bool isCurrent =
                location is not null
                && WorkspaceFiles.FindCurrent(location, state)?.Info.Id == volume.SnapshotId
                && !Array.Exists(GetTasks(state, volume), task =>
                    task.MustRun() && task.DesiredState != TaskState.Ready && LocalVolumes.GetSources(task.Spec).Contains(volume.Name)
                );
            if (hasMoved || (volume.Purpose == Purpose.Recover && !isCurrent))
            {
                throw new SwarmException(
                    SwarmErrorCode.Aborted,
                    $"volume {volume.Name} was moved or written to in the meantime. Try again"
                );
            }
        }
    }

    // The volume is only partly written, so the files to go back to are still those that the failed operation kept.
    private static void TakeOver(
        IStoreTransaction tx,
        DataOperationRecord operation,
        VolumeTransfer volume,
        DataOperationRecord holder,
        string nodeId
    )
    {
        OperationStep? step = holder.Steps.FirstOrDefault(step => step.Kind == Kind.RollBack && step.Volume == volume.Name);
        if (step is null || volume.Purpose != Purpose.Replace || nodeId != operation.Target)
        {
            string busy = $"another operation is still using volume {volume.Name} on node {DataNodes.GetName(tx, nodeId)}. Try again later";
            SwarmErrorCode code = operation.ParentId.Length > 0 ? SwarmErrorCode.Unavailable : SwarmErrorCode.FailedPrecondition;
            throw holder.State == State.Stuck ? Refuse(holder.Status.Error) : new SwarmException(code, busy);
        }

        volume.TakenId = holder.GetVolume(volume.Name).TakenId;
        operation.Spec.SkipsUndo |= volume.TakenId.Length == 0;
        operation.Undo.Add(GetUndo(operation, volume));
        DataOperationRecords.SetLock(tx, nodeId, volume.Name, operation.Id);
        OperationMachine.Complete(tx, holder, step);
    }

    // The tasks that replace the stopped ones wait for the locks.
    private static void StopUsers(IStoreTransaction tx, ClusterTask[] tasks)
    {
        foreach (ClusterTask task in tasks.Where(static task => task.MustRun()))
        {
            if (tx.Get<Service>(task.ServiceId) is { } service)
            {
                tx.SetDesiredState(task.Id, TaskState.Shutdown);
                ClusterTask? model = OldSpecs.ForRestart(task, service, tx);
                tx.CreateTask(service.Id, SlotKey.Of(task, service), TaskState.Running, canWait: false, model: model, replaced: task);
            }
        }

        HashSet<string> active = [.. tasks.Where(static task => task.MustRun()).Select(static task => task.Id)];
        foreach (SandboxRecord record in VolumeUsers.GetWorkspaces(tx, tasks))
        {
            if (active.Overlaps([SandboxRecords.GetCurrentTaskId(record), record.RestoringTaskId]))
            {
                SandboxLifecycle.Suspend(record, "it was suspended to copy one of its volumes");
                SandboxLifecycle.Observe(record, tx, tx.Now);
                SandboxController.Save(tx, SandboxRecords.GetKey(record.Info.Id), record);
            }
        }
    }

    // A target with the source's host name looks like that machine as soon as it reports the new volume.
    private static (string Id, DataLocation Location)[] GetLocations(IStoreReader state, VolumeTransfer volume) =>
        Array.FindAll(VolumeUsers.GetLocations(state, volume.Name), found =>
            found.Location.NodeId == volume.NodeId || VolumeUsers.FindNodeId(state, found.Location) == volume.NodeId
        );

    private static void MoveLocations(IStoreTransaction tx, DataOperationRecord operation, VolumeTransfer volume, Node target)
    {
        (string Id, DataLocation Location)[] locations = GetLocations(tx, volume);
        string standaloneId = DataLocationRecords.GetStandaloneId(volume.Name);

        // A backup brings its own locations. A global service's volume has none.
        if (locations.Length == 0 && !operation.Spec.KeepsExisting && tx.Get<Resource>(standaloneId) is null)
        {
            locations = [(standaloneId, new DataLocation { Source = volume.Name, Volume = volume.Name })];
        }

        bool hasOtherFiles = volume.Purpose is Purpose.Replace or Purpose.Create;
        bool isForWorkspace = operation.Workspace is not null || operation.ParentId.Length > 0;
        foreach ((string id, DataLocation location) in locations)
        {
            DataLocation moved = hasOtherFiles
                ? location.WithSavedId("").WithOwner(isForWorkspace ? location.Owner : "")
                : location.Clone();

            // The files that were written protect the volume from now on, and its next snapshot can build on them.
            if (hasOtherFiles && id == standaloneId && (isForWorkspace || location.SnapshotId.Length > 0))
            {
                SnapshotRecord saved = SnapshotRecords.Share(
                    SnapshotRecords.Require(tx, volume.SnapshotId),
                    tx.Ids.NewId(),
                    isAutomatic: true
                );
                saved.Info.Volume = volume.Name;
                SnapshotRecords.Save(tx, saved);
                moved.SnapshotId = saved.Info.Id;
                moved.SavedId = saved.Info.Id;
            }

            DataLocationController.Move(tx, id, moved, target, operation.GetNewIdentity(volume));
        }
    }

    // A workspace's container holds on to the old volume. Its next resume restores it beside the new one.
    private static void ReleaseContainers(IStoreTransaction tx, VolumeTransfer volume)
    {
        foreach (SandboxRecord record in VolumeUsers.GetWorkspaces(tx, GetTasks(tx, volume)))
        {
            if (WorkspaceFiles.FindCurrent(record, tx) is { } saved && SnapshotHolders.GetLive(saved, tx).Length > 0)
            {
                SandboxRecords.StopTask(tx, record, TaskState.Remove);
                SandboxLifecycle.Observe(record, tx, tx.Now);
                SandboxController.Save(tx, SandboxRecords.GetKey(record.Info.Id), record);
            }
            else if (volume.Purpose == Purpose.Move)
            {
                throw new SwarmException(SwarmErrorCode.Aborted, $"workspace '{record.Info.Id}' has no snapshot to follow its volume with");
            }
        }
    }
}
