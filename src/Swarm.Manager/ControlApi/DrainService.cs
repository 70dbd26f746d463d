// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The gRPC service that drains several nodes in one transaction. Thread-safe.</summary>
internal sealed class DrainService(StoreWriter writer) : Drains.DrainsBase
{
    public override Task<StartDrainsResponse> Start(StartDrainsRequest request, ServerCallContext context) =>
        writer.SubmitAsync<StartDrainsResponse>(
            "StartDrains",
            tx =>
            {
                StartDrainsResponse response = Receipts.WriteOnce(tx, context, () => Drain(tx, request, new AuthorRecorder(context)));
                return _ => response;
            },
            context.CancellationToken
        );

    private static StartDrainsResponse Drain(IStoreTransaction tx, StartDrainsRequest request, AuthorRecorder authors)
    {
        foreach (string id in request.NodeIds.Distinct())
        {
            Node stored = tx.Get<Node>(id) ?? throw new SwarmException(SwarmErrorCode.NotFound, $"node {id} not found");
            NodeSpec spec = DrainRules.WithDeadline(stored.Spec, request.Deadline?.OrDefault(TimeSpan.Zero), start: null);
            spec.Availability = NodeSpec.Types.Availability.Drain;
            Node drained = NodeCommands.ApplySpec(tx, stored, spec);
            tx.Update(drained);
            authors.Add(tx, stored, drained);
        }

        return new StartDrainsResponse();
    }
}
