// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Manager.ControlApi;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The gRPC service that returns services to earlier specs. The control API lists these specs, as resources. Thread-safe.
/// </summary>
internal sealed class RevisionService : Api.Ext.Revisions.RevisionsBase
{
    private readonly StoreWriter _writer;
    private readonly ManagerStatusList _managers;

    /// <summary>Creates the service.</summary>
    /// <param name="writer">The writer of the store.</param>
    /// <param name="managers">The managers of the cluster. A service cannot publish their ports.</param>
    public RevisionService(StoreWriter writer, ManagerStatusList managers)
    {
        ArgumentNullException.ThrowIfNull(writer);
        ArgumentNullException.ThrowIfNull(managers);
        (_writer, _managers) = (writer, managers);
    }

    public override Task<RollBackToRevisionResponse> RollBack(RollBackToRevisionRequest request, ServerCallContext context)
    {
        RequestedObjects.RequireId<Service>(request.ServiceId);
        var changes = new AuthorRecorder(context);
        return _writer.SubmitAsync<RollBackToRevisionResponse>(
            "RollBackToRevision",
            tx =>
            {
                Service stored = RequestedObjects.Read<Service>(tx, request.ServiceId);
                ControlRules.ObjectSequence.Require(stored.Meta?.Version?.Index == request.ServiceVersion);
                if (ServiceCommands.RollBack(tx, stored, request.Revision) is { } updated)
                {
                    PortChecks.RequireUnreserved(tx, _managers.Members, updated.Spec, stored.Spec);
                    GatewayChecks.Check(tx, context, updated.Spec, stored);
                    tx.Update(updated);
                    changes.Add(tx, stored, updated, isRollback: true);
                }

                Service written = tx.Get<Service>(stored.Id)!;
                return state => new RollBackToRevisionResponse { Service = state.Get<Service>(written.Id) ?? written };
            },
            context.CancellationToken
        );
    }
}
