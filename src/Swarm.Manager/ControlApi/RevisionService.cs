// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The gRPC service that rolls services back to earlier revisions and promotes canaries. Revisions are listed as resources through the
/// control API. This type is thread-safe.
/// </summary>
internal sealed class RevisionService(StoreWriter writer, ServiceAdmission admission) : Api.Ext.Revisions.RevisionsBase
{
    public static readonly SpecRule Promotable = new(
        "canary-promotable",
        SwarmErrorCode.FailedPrecondition,
        "service {0} has no canaries to promote: {1}"
    );

    /// <summary>Lets an update proceed past its canary stage.</summary>
    /// <exception cref="SwarmException">The service has no canaries.</exception>
    public static void Promote(IStoreTransaction tx, Service service)
    {
        if (Canaries.ArePromoted(service))
        {
            return;
        }

        string name = service.Spec.Annotations.Name;
        string reason = service.UpdateStatus?.State switch
        {
            UpdateStatus.Types.UpdateState.Paused => $"its update has failed. See \"swarmctl service why {name}\" "
                + "(in C#: Services.ExplainAsync)",
            _ when Canaries.GetCount(service.Spec) > 0 => "no update is waiting for promotion",
            _ => $"start an update with \"swarmctl service update {name} --update-canary 1\" and your change "
                + "(in C#: ServiceBuilder.Canary)",
        };
        Promotable.Require(service.HasActiveCanaries(), name, reason);
        tx.Update(service.WithUpdateStatus(service.UpdateStatus!.WithMessage(StatusText.Create(StatusReason.CanariesPromoted))));
    }

    public override Task<PromoteResponse> Promote(PromoteRequest request, ServerCallContext context)
    {
        RequestedObjects.RequireId<Service>(request.ServiceId);
        return writer.SubmitAsync<PromoteResponse>(
            "Promote",
            tx =>
            {
                Service stored = RequestedObjects.Read<Service>(tx, request.ServiceId);
                Receipts.WriteOnce(tx, context, () =>
                {
                    ControlRules.ObjectSequence.Require((stored.SpecVersion?.Index ?? 0) == request.SpecVersion);
                    Promote(tx, stored);
                });
                return state => new PromoteResponse { Service = state.Get<Service>(stored.Id) ?? stored };
            },
            context.CancellationToken
        );
    }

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
