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
            SnapshotRecord chosen = RequireSnapshot(tx, request.SnapshotId, caller, omitsVolumes: false);
            WorkspaceRestores.RequireRestorable(tx, record, chosen.Reservation);
            if (SandboxLifecycle.IsHeld(record))
            {
                throw new SwarmException(SwarmErrorCode.Aborted, $"'{reference.Id}' is already being restored. Try again");
            }

            SnapshotRecord snapshot = WorkspaceRestores.Adopt(tx, chosen, record, WorkspaceTasks.FindModel(record, tx) ?? chosen.Task);
            SnapshotRecords.Save(tx, snapshot);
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

    private static SnapshotRecord RequireSnapshot(IStoreReader state, string id, FeatureCaller caller, bool omitsVolumes)
    {
        string? owner = caller.Role == CallerRole.SandboxClient ? SandboxClientFilter.GetClient(state, caller.NodeId).Name : null;
        return WorkspaceRestores.RequireSnapshot(state, id, owner, omitsVolumes);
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
        SnapshotRecord chosen = RequireSnapshot(tx, request.SnapshotId, caller, request.OmitsVolumes);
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
        SnapshotRecord own = WorkspaceRestores.Adopt(tx, chosen, record, model);
        SnapshotRecords.Save(tx, own);
        record.SnapshotId = own.Info.Id;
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
            OriginalImage = record.OriginalImage,
        };
}
