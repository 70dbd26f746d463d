// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <content>Egress by domain.</content>
internal sealed partial class SandboxService
{
    public override async Task<SetAllowedDomainsResponse> SetAllowedDomains(SetAllowedDomainsRequest request, ServerCallContext context)
    {
        var domains = AllowedDomains.Create(request.Domains);
        SetAllowedDomainsResponse? response = null;

        // Without deduplication, a late retry could reopen a network that a later call has closed.
        await manager.SubmitAsync(
            "sandbox.set-domains",
            tx => response = manager.WriteOnce(tx, context, () => Change(tx)),
            context.CancellationToken
        );
        return response!;

        SetAllowedDomainsResponse Change(IStoreTransaction tx)
        {
            SandboxInfo info = Require(tx, request.Sandbox ?? new SandboxReference());
            SandboxRecord record = Find(tx, info.Id)!;
            ClusterTask? current = tx.Get<ClusterTask>(SandboxRecords.GetCurrentTaskId(record));
            ClusterTask task = current
                ?? WorkspaceTasks.FindModel(record, tx)
                ?? throw new SwarmException(SwarmErrorCode.NotFound, $"the task of sandbox '{info.Id}' no longer exists");
            if (!AllowedDomains.AppliesTo(task))
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"sandbox '{info.Id}' was created without AllowDomains. To start with a closed network, call AllowDomains with no names"
                );
            }

            ClusterTask changed = domains.ApplyTo(task);
            if (current is not null)
            {
                tx.Update(changed);
            }

            if (info.CanSuspend)
            {
                record.NextTask = WorkspaceTasks.ToModel(changed);
                SandboxRecords.Save(tx, SandboxRecords.GetKey(info.Id), record);
            }

            return new SetAllowedDomainsResponse
            {
                Version = AllowedDomains.GetVersion(changed),
                NeedsConfirmation = task.NodeId.Length > 0 && !task.ObservedState().IsTerminal(),
            };
        }
    }
}
