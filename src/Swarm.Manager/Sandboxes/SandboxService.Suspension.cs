// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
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

    private void ResumeIfNeeded(IStoreTransaction tx, SandboxRecord record, RenewSandboxRequest request)
    {
        // Other nodes on its engine remove a container that has been stopped for over twice the longest lifetime.
        bool isTooOld = request.Lifetime is not null && (tx.Now - record.StateSince).ToTimeSpan() > TaskSettings.MaxTimeout;
        if (record.Info.State != State.Suspended || !(request.Resume || isTooOld))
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

            SandboxLifecycle.Resume(record, SandboxRecords.CreateResumingTask(tx, record), tx.Now);
        }

        SandboxController.Save(tx, SandboxRecords.GetKey(record.Info.Id), record);
    }
}
