// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using State = Swarm.Api.Ext.SandboxInfo.Types.State;

namespace Swarm.Manager;

/// <summary>What restores and forks require of a workspace and of the snapshot that a user has chosen for it.</summary>
internal static class WorkspaceRestores
{
    /// <param name="owner">The sandbox-only client that asks, or null.</param>
    public static SnapshotRecord RequireSnapshot(IStoreReader state, string id, string? owner, bool omitsVolumes)
    {
        if (
            SnapshotRecords.Find(state, id) is not { IsImage: false, IsPart: false } snapshot
            || !SandboxOwners.MaySee(owner, snapshot.Info)
        )
        {
            throw SnapshotRecords.NotFound(id);
        }

        if (omitsVolumes && snapshot.Sandbox is not null)
        {
            OwnVolumes.Set(state, snapshot, OwnVolumes.GetAnonymous(snapshot));
        }

        SnapshotVolume? lost = snapshot.Volumes.FirstOrDefault(v =>
            !SnapshotHolders.Exists(SnapshotRecords.Find(state, v.SnapshotId), state)
        );
        string? problem = snapshot switch
        {
            { Sandbox: null } => $"snapshot '{id}' is of volume {snapshot.Info.Volume}. Restore it with Volumes.RestoreAsync",
            _ when !SnapshotHolders.Exists(snapshot, state) => $"no node in the cluster has a copy of snapshot '{id}'",
            _ when lost is not null => $"no node in the cluster has the copy of volume {lost.Name} in snapshot '{id}'. "
                + "To use the rest, add --without-volumes (in C#: DataSnapshot.WithoutVolumes)",
            _ => null,
        };
        return problem is null ? snapshot : throw new SwarmException(SwarmErrorCode.FailedPrecondition, problem);
    }

    /// <param name="reservation">The reservation of the node that the snapshot came from, or null if there is no snapshot.</param>
    public static void RequireRestorable(IStoreReader state, SandboxRecord record, string? reservation)
    {
        ClusterTask? model = WorkspaceTasks.FindModel(record, state);
        string? problem = record.Info switch
        {
            { CanSuspend: false } => "only a sandbox that was created with SuspendWhenIdle can",
            { Generation: 0 } => "it has not started yet",
            { State: State.Unreachable } when !WorkspaceFiles.IsSaved(record, state) =>
                $"{record.Info.Message}, and may still be running it. {DataNodes.DescribeRemoval(state, record.Info.NodeId)}",
            _ when model is not null && (reservation ?? GetReservation(model)) != GetReservation(model) =>
                "the snapshot is from a node with another reservation",
            _ => null,
        };
        if (problem is not null)
        {
            string id = SandboxOwners.GetOwnId(record.Info.Id);
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"'{id}' cannot be restored: {problem}");
        }
    }

    /// <summary>Gives a workspace a record of its own, so that the user can delete theirs at any time. The caller saves it.</summary>
    public static SnapshotRecord Adopt(IStoreTransaction tx, SnapshotRecord chosen, SandboxRecord record, ClusterTask model)
    {
        SnapshotRecord snapshot = OwnVolumes.Share(tx, chosen, tx.Ids.NewId(), isAutomatic: true);
        snapshot.Info.SandboxId = record.Info.Id;
        snapshot.Sandbox = SnapshotSubjects.Of(record);
        snapshot.Task = WorkspaceTasks.WithImage(model, chosen.Task.Spec.Container.Image);
        OwnVolumes.Set(tx, snapshot, snapshot.Volumes);
        return snapshot;
    }

    public static string GetReservation(ClusterTask task) =>
        task.Spec.Placement?.Constraints.Select(ReservedNodes.FromConstraint).OfType<string>().FirstOrDefault() ?? "";
}
