// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using State = Swarm.Api.Ext.SandboxInfo.Types.State;

namespace Swarm.Manager;

internal sealed partial class SandboxService
{
    public override async Task<SandboxInfo> SuspendSandbox(SuspendSandboxRequest request, ServerCallContext context)
    {
        SandboxReference reference = request.Sandbox ?? new SandboxReference();
        await manager.SubmitAsync("sandbox.suspend", SuspendIfCurrent, context.CancellationToken);
        return Require(await manager.ReadAsync(context.CancellationToken), reference);

        void SuspendIfCurrent(IStoreTransaction tx)
        {
            if (Find(tx, reference.Id) is not { IsTombstone: false } record || !Matches(record, reference))
            {
                return;
            }

            if (!record.Info.CanSuspend)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"'{reference.Id}' cannot be suspended. Only a sandbox that was created with SuspendWhenIdle can"
                );
            }

            bool isCurrent = record.Info.ResumedTaskId == request.ResumedTaskId && record.Info.State != State.Suspended;
            if (isCurrent && SandboxLifecycle.KeepsFiles(record))
            {
                SandboxLifecycle.Suspend(record, "it was suspended on request");
                SandboxLifecycle.Observe(record, tx, tx.Now);
                SandboxController.Save(tx, SandboxRecords.GetKey(reference.Id), record);
            }
        }
    }

    public override async Task<SandboxInfo> AdoptSandbox(AdoptSandboxRequest request, ServerCallContext context)
    {
        var creation = new CreateSandboxRequest { Id = request.Id, Spec = request.Spec ?? new SandboxSpec() };
        SandboxSpecs.Validate(creation);
        SwarmException.Require(creation.Spec.SuspendAfter is not null, "only a sandbox with SuspendWhenIdle can be adopted");
        SandboxReference? adopted = null;
        await manager.SubmitAsync(
            "sandbox.adopt",
            tx => adopted = manager.WriteOnce(tx, context, () => Adopt(tx)),
            context.CancellationToken
        );
        return Require(await manager.ReadAsync(context.CancellationToken), adopted!);

        SandboxReference Adopt(IStoreTransaction tx)
        {
            SandboxRecord? former = Find(tx, request.Id);
            (Node node, OrphanedWorkspace orphan) = WorkspaceAdoption.Select(tx, request, former);
            SandboxController controller = manager.GetController<SandboxController>(tx);

            // A workspace that the cluster still knows keeps its pool, its owner, its lifetime and its allowed domains.
            SandboxRecord? record = former;
            ClusterTask? task = former is null ? null : tx.Get<ClusterTask>(SandboxRecords.GetCurrentTaskId(former));
            if (record is null || task is null)
            {
                record = controller.CreateRecord(tx, creation.Spec, SandboxSpecs.Hash(creation.Spec), former?.Info.Pool ?? "");
                Complete(record, request.Id, creation.Spec, tx.Now);
                task = SandboxRecords.BuildTask(tx, creation.Spec, request.Id);
            }

            WorkspaceAdoption.Adopt(tx, record, task, node, orphan);
            SandboxRecords.Save(tx, SandboxRecords.GetKey(request.Id), record);
            return new SandboxReference { Id = request.Id, TaskId = record.Info.TaskId };
        }
    }

    private void ResumeIfNeeded(IStoreTransaction tx, SandboxRecord record, RenewSandboxRequest request)
    {
        if (record.Info.State != State.Suspended || !request.Resume)
        {
            return;
        }

        // The controller may not have seen yet that the node or a task is gone.
        SandboxLifecycle.Observe(record, tx, tx.Now);
        if (record.Info.State == State.Suspended)
        {
            if (manager.GetClusterStoppedError() is { } stopped)
            {
                throw stopped;
            }

            if (SandboxLifecycle.IsHeld(record))
            {
                SandboxLifecycle.Hold(record, tx.Now);
            }
            else if (WorkspaceFiles.GetRestoreId(record) is not null || WorkspaceFiles.FindLoss(record, tx) is not null)
            {
                SandboxLifecycle.BeginRestore(record, tx.Now);
            }
            else if (WorkspaceFiles.FindResumeBlocker(record, tx) is { } blocker)
            {
                SandboxLifecycle.RefuseResume(record, blocker, tx.Now);
            }
            else
            {
                WorkspaceTasks.Resume(tx, record);
            }
        }

        SandboxController.Save(tx, SandboxRecords.GetKey(record.Info.Id), record);
    }
}
