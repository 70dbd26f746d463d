// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The gRPC service that returns services to earlier specs. The control API lists these specs, as resources. Thread-safe.
/// </summary>
internal sealed class RevisionService(StoreWriter writer, ServiceAdmission admission) : Api.Ext.Revisions.RevisionsBase
{
    public override Task<RollBackToRevisionResponse> RollBack(RollBackToRevisionRequest request, ServerCallContext context)
    {
        RequestedObjects.RequireId<Service>(request.ServiceId);
        var changes = new AuthorRecorder(context);
        return writer.SubmitAsync<RollBackToRevisionResponse>(
            "RollBackToRevision",
            tx =>
            {
                Service stored = RequestedObjects.Read<Service>(tx, request.ServiceId);
                Receipts.WriteOnce(tx, context, () =>
                {
                    ControlRules.ObjectSequence.Require(stored.Meta?.Version?.Index == request.ServiceVersion);
                    if (Rollbacks.ToRevision(tx, stored, request.Revision) is { } change)
                    {
                        Service updated = admission.Write(tx, change with { Caller = context.FindCaller() });
                        changes.Add(tx, stored, updated, isRollback: true);
                    }
                });

                Service written = tx.Get<Service>(stored.Id)!;
                return state => new RollBackToRevisionResponse { Service = state.Get<Service>(written.Id) ?? written };
            },
            context.CancellationToken
        );
    }
}
