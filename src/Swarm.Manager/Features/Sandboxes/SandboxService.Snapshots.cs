// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Store;
using State = Swarm.Api.Ext.SandboxInfo.Types.State;

namespace Swarm.Manager;

/// <content>Going back to a snapshot, and forking one. Both only change records, and the next resume does the work.</content>
internal sealed partial class SandboxService
{
    public override async Task<SandboxInfo> RestoreSandbox(RestoreSandboxRequest request, ServerCallContext context)
    {
        SandboxReference reference = request.Sandbox ?? new SandboxReference();
        FeatureCaller caller = FeatureCaller.From(context);
        await manager.SubmitAsync("sandbox.restore", tx => manager.WriteOnce(tx, context, () => Restore(tx)), context.CancellationToken);
        return Require(await manager.ReadAsync(context.CancellationToken), reference);

        Empty Restore(IStoreTransaction tx)
        {
            SandboxRecord record = Find(tx, Require(tx, reference).Id)!;
            SandboxLifecycle.Observe(record, tx, tx.Now);
            SandboxInfo info = record.Info;
            ClusterTask? model = WorkspaceTasks.FindModel(record, tx);
            SnapshotRecord chosen = RequireSnapshot(tx, request.SnapshotId, caller);
            string? problem = info switch
            {
                { CanSuspend: false } => "only a sandbox that was created with SuspendWhenIdle can",
                { Generation: 0 } => "it has not started yet",
                { State: State.Unreachable } when !WorkspaceFiles.IsSaved(record, tx) =>
                    $"{info.Message}, and may still be running it. If that machine is gone, force the node's removal first",
                _ when model is not null && GetReservation(model) != chosen.Reservation =>
                    "the snapshot is from a node with another reservation",
                _ => null,
            };
            if (problem is not null)
            {
                throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"'{reference.Id}' cannot be restored: {problem}");
            }

            SnapshotRecord snapshot = Adopt(tx, chosen, record, model ?? chosen.Task);
            if (info.State == State.Lost)
            {
                SandboxLifecycle.Revive(record, tx.Now);
            }

            WorkspaceFiles.SetRestoreId(record, snapshot.Info.Id);
            SandboxLifecycle.Suspend(record, "it is being restored");
            SandboxLifecycle.Observe(record, tx, tx.Now);
            info.Version++;
            SandboxController.Save(tx, SandboxRecords.GetKey(info.Id), record);
            return new Empty();
        }
    }

    private static string GetReservation(ClusterTask task) =>
        task.Spec.Placement?.Constraints.Select(ReservedNodes.FromConstraint).OfType<string>().FirstOrDefault() ?? "";

    private static SnapshotRecord RequireSnapshot(IStoreReader state, string id, FeatureCaller caller)
    {
        string? owner = caller.Role == CallerRole.SandboxClient ? SandboxClientFilter.GetClient(state, caller.NodeId).Name : null;
        if (SnapshotRecords.Find(state, id) is not { IsImage: false } snapshot || !SandboxOwners.MaySee(owner, snapshot.Info))
        {
            throw SnapshotRecords.NotFound(id);
        }

        string? problem = snapshot switch
        {
            { Sandbox: null } => $"snapshot '{id}' is of volume {snapshot.Info.Volume}. Restore it with Volumes.RestoreAsync",
            _ when !SnapshotHolders.Exists(snapshot, state) => $"no node in the cluster has a copy of snapshot '{id}'",
            _ => null,
        };
        return problem is null ? snapshot : throw new SwarmException(SwarmErrorCode.FailedPrecondition, problem);
    }

    // The workspace gets a record of its own, so that the user can delete theirs at any time.
    private static SnapshotRecord Adopt(IStoreTransaction tx, SnapshotRecord chosen, SandboxRecord record, ClusterTask model)
    {
        SnapshotRecord snapshot = SnapshotRecords.Share(chosen, tx.Ids.NewId(), isAutomatic: true);
        snapshot.Info.SandboxId = record.Info.Id;
        snapshot.Sandbox = SnapshotSubjects.Of(record);
        snapshot.Task = WorkspaceTasks.ToModel(model);
        SnapshotRecords.Save(tx, snapshot);
        return snapshot;
    }

    // Otherwise, a fork would read and overwrite the original's files.
    private static void UnshareVolumes(TaskSpec spec)
    {
        IReadOnlyList<string> written = LocalVolumes.GetSources(spec);
        foreach (Mount mount in spec.Container.Mounts.Where(m => m.Type == Mount.Types.Type.Volume && written.Contains(m.Source)))
        {
            mount.Source = "";
            mount.VolumeOptions = null;
        }
    }

    private static SandboxReference Fork(
        IStoreTransaction tx,
        CreateSandboxRequest request,
        SandboxController controller,
        FeatureCaller caller
    )
    {
        SnapshotRecord chosen = RequireSnapshot(tx, request.SnapshotId, caller);
        SandboxRecord record = SnapshotSubjects.Of(chosen.Sandbox);
        SandboxInfo info = record.Info;
        ClusterTask model = chosen.Task.Clone();
        controller.RequireRoom(record.SpecBytes);
        if (caller.Role == CallerRole.SandboxClient)
        {
            ClientInfo client = SandboxClientFilter.GetClient(tx, caller.NodeId);
            controller.Owners.RequireRoom(client);
            if (!client.Sandboxes.Pools.Contains(info.Pool) || request.Labels.Keys.Any(model.ServiceAnnotations.Labels.ContainsKey))
            {
                throw SandboxClientFilter.Deny("fork a sandbox from a pool that it can no longer claim from, or override a pool's label");
            }
        }
        else if (!request.IsRestored)
        {
            info.Labels.Remove(SandboxOwners.Label);
            model.ServiceAnnotations.Labels.Remove(SandboxOwners.Label);
        }

        if (!request.IsRestored)
        {
            UnshareVolumes(model.Spec);
        }

        info.Id = request.Id;
        info.TaskId = tx.Ids.NewId();
        info.State = State.Suspended;
        info.Message = "it was created from a snapshot";
        info.CreatedAt = request.IsRestored ? info.CreatedAt : tx.Now;
        info.Generation = request.IsRestored ? Math.Max(1, info.Generation) : 1;
        info.Version = 1;
        info.Labels.MergeFrom(request.Labels);
        info.Variables.Add(request.Variables);
        record.StateSince = tx.Now;
        record.LifetimeSince = tx.Now;
        record.ForkedFrom = request.IsRestored && record.ForkedFrom.Length > 0 ? record.ForkedFrom : request.SnapshotId;
        record.SnapshotId = Adopt(tx, chosen, record, model).Info.Id;
        record.SavedTaskId = info.TaskId;
        SandboxRecords.Save(tx, SandboxRecords.GetKey(info.Id), record);
        return new SandboxReference { Id = info.Id, TaskId = info.TaskId };
    }
}

/// <summary>Describes the workspace that a snapshot was taken of.</summary>
internal static class SnapshotSubjects
{
    /// <summary>Copies what a workspace was created with, and nothing about its tasks or its state.</summary>
    public static SandboxRecord Of(SandboxRecord record) =>
        new()
        {
            Info = new SandboxInfo
            {
                Id = record.Info.Id,
                Labels = { record.Info.Labels },
                CreatedAt = record.Info.CreatedAt,
                IdleTimeout = record.Info.IdleTimeout,
                Pool = record.Info.Pool,
                Image = record.Info.Image,
                Variables = { record.Info.Variables },
                Generation = record.Info.Generation,
                CanSuspend = true,
                HasDefaultLifetime = record.Info.HasDefaultLifetime,
            },
            Limits = record.Limits.Clone(),
            SpecHash = record.SpecHash,
            SpecBytes = record.SpecBytes,
            ForkedFrom = record.ForkedFrom,
        };
}
