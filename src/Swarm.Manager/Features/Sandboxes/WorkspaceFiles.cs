// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Tells where a workspace's current files are: in its container, in a snapshot, or in both.</summary>
internal static class WorkspaceFiles
{
    /// <summary>Gets whether no program has run since the latest snapshot, and that still exists.</summary>
    public static bool IsSaved(SandboxRecord record, IStoreReader state) =>
        record.SavedTaskId == SandboxRecords.GetCurrentTaskId(record)
        && SnapshotHolders.Exists(SnapshotRecords.Find(state, record.SnapshotId), state);

    /// <summary>Gets the snapshot that takes the place of the container, if there is one.</summary>
    public static string? GetRestoreId(SandboxRecord record) =>
        record.RestoreId.Length > 0 && record.RestoreGeneration == record.Info.Generation ? record.RestoreId : null;

    public static void SetRestoreId(SandboxRecord record, string id)
    {
        record.RestoreId = id;
        record.RestoreGeneration = record.Info.Generation;
    }

    /// <summary>Finds the snapshot that has the current files.</summary>
    public static SnapshotRecord? FindCurrent(SandboxRecord record, IStoreReader state)
    {
        string? savedId = IsSaved(record, state) ? record.SnapshotId : null;
        return SnapshotRecords.Find(state, GetRestoreId(record) ?? savedId);
    }

    /// <summary>Explains why the container is gone, or returns null if it should exist.</summary>
    public static string? FindLoss(SandboxRecord record, IStoreReader state)
    {
        ClusterTask? owner = state.Get<ClusterTask>(record.Info.TaskId);
        ClusterTask? task = state.Get<ClusterTask>(SandboxRecords.GetCurrentTaskId(record));
        return task switch
        {
            _ when record.Info.NodeId.Length == 0 => "it has no container, and no node has its latest snapshot",
            _ when state.Get<Node>(record.Info.NodeId) is null => "its node was removed from the cluster",
            _ when task is null || owner is null or { DesiredState: TaskState.Remove } => "its task was deleted",
            _ when task.Status.GetReason() == StatusReason.DataGone => task.Status.Err,
            _ => null,
        };
    }

    /// <summary>Gets whether a saved workspace can't resume on its node, but may on another.</summary>
    public static bool ShouldLeave(SandboxRecord record, Node node, IStoreReader state) =>
        (DataNodes.IsDown(node) || DataNodes.IsDrained(node))
        && SnapshotRecords.Find(state, record.SnapshotId) is { } snapshot
        && SnapshotHolders.GetLive(snapshot, state).Length > 0
        && state.All<Node>().Any(other => SnapshotHolders.MayHold(other, snapshot.Reservation));

    /// <summary>Gets whether a volume is on another node than the container, or was pruned. The scheduler then places no task at all.</summary>
    public static bool LacksVolume(SandboxRecord record, IStoreReader state) =>
        GetVolumes(record, state)
            .Any(volume =>
                state.Get<Node>(volume.NodeId) is { } node
                && !DataNodes.IsDown(node)
                && (
                    node.Id != record.Info.NodeId || (DataLocationRecords.IsDeleted(volume, node) && FindCurrent(volume, state) is not null)
                )
            );

    /// <summary>Explains why a workspace whose container exists can't resume until its node is activated, or returns null if it may.</summary>
    public static string? FindResumeBlocker(SandboxRecord record, IStoreReader state)
    {
        Node node = state.Get<Node>(record.Info.NodeId)!;
        if (IsActive(node))
        {
            return null;
        }

        string name = DataNodes.GetName(state, node.Id);
        if (!DataNodes.IsDrained(node) && !DataNodes.IsDown(node))
        {
            return $"its node {name} is paused. Activate that node";
        }

        SnapshotRecord? snapshot = SnapshotRecords.Find(state, record.SnapshotId);
        string reservation = snapshot?.Reservation ?? ReservedNodes.Of(node);
        TaskSpec spec = WorkspaceTasks.ToModel(WorkspaceTasks.FindModel(record, state)!).Spec;
        string? problem = IsSaved(record, state) switch
        {
            _ when !state.All<Node>().Any(MayTakeOver) => "no other node can run it",
            true when SnapshotHolders.GetLive(snapshot!, state).Length == 0 => "every node that has its snapshot is down",
            false when record.SaveError.Length > 0 => $"its snapshot failed: {record.SaveError}",
            false when !CanSnapshot(node) => "it has no current snapshot",
            _ => null,
        };
        string availability = DataNodes.IsDrained(node) ? "drained" : "paused";
        return problem is null ? null : $"its node {name} is {availability}, and {problem}. Activate that node";

        bool MayTakeOver(Node other) => IsActive(other) && SnapshotHolders.MayHold(other, reservation) && NodeFit.Allows(spec, other);

        static bool IsActive(Node node) => node.Spec is null or { Availability: NodeSpec.Types.Availability.Active };
    }

    /// <summary>Gets whether the files can't change before the leader releases a task, and that is not about to happen.</summary>
    public static bool IsAtRest(SandboxRecord record, IStoreReader state) =>
        SandboxLifecycle.KeepsFiles(record)
        && state.Get<ClusterTask>(SandboxRecords.GetCurrentTaskId(record)) is { } task
        && (task.ObservedState().IsTerminal() || task is { DesiredState: TaskState.Ready, NodeId.Length: 0, Status.Err.Length: > 0 });

    /// <summary>Gets whether only the container has the current files, and a snapshot can be taken of it now.</summary>
    public static bool NeedsSnapshot(SandboxRecord record, IStoreReader state) =>
        IsAtRest(record, state)
        && FindCurrent(record, state) is null
        && FindLoss(record, state) is null
        && CanSnapshot(state.Get<Node>(record.Info.NodeId));

    public static bool CanSnapshot(Node? node) => !DataNodes.IsDown(node) && NodeData.IsSupported(node);

    /// <summary>Gets the named volumes that are protected with a workspace: those that it writes to, and no service does.</summary>
    public static IEnumerable<DataLocation> GetVolumes(SandboxRecord record, IStoreReader state) =>
        WorkspaceTasks.FindModel(record, state) is { } task
            ? from name in LocalVolumes.GetFollowedSources(task).Intersect(LocalVolumes.GetSources(task.Spec))
            where !state.All<Service>().Any(service => LocalVolumes.GetSources(service.Spec?.Task).Contains(name))
            let location = DataLocationRecords.Read(state.Get<Resource>(DataLocationRecords.GetStandaloneId(name)))
            where location is not null
            select location
            : [];

    /// <summary>Finds the snapshot that has a volume's current files.</summary>
    public static SnapshotRecord? FindCurrent(DataLocation volume, IStoreReader state) =>
        volume.SavedId == volume.SnapshotId
        && SnapshotRecords.Find(state, volume.SnapshotId) is { } snapshot
        && SnapshotHolders.Exists(snapshot, state)
            ? snapshot
            : null;

    /// <summary>Gets whether a task may be writing to a volume. One that is waiting to be released is not.</summary>
    public static bool IsWritten(DataLocation volume, IStoreReader state) =>
        state
            .TasksByNode(volume.NodeId)
            .Any(task =>
                task.HoldsResources() && task.DesiredState != TaskState.Ready && LocalVolumes.GetSources(task.Spec).Contains(volume.Volume)
            );

    /// <summary>Gets whether only a volume has its current files, and a snapshot can be taken of it now.</summary>
    public static bool NeedsSnapshot(DataLocation volume, IStoreReader state) =>
        FindCurrent(volume, state) is null
        && CanSnapshot(state.Get<Node>(volume.NodeId))
        && !IsWritten(volume, state)
        && VolumeLockRecords.Read(state.Get<Resource>(VolumeLockRecords.GetId(volume.NodeId)))?.Operations.ContainsKey(volume.Volume)
            != true;
}
