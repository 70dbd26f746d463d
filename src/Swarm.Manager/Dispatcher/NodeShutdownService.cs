// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;

namespace Swarm.Manager;

/// <summary>The gRPC service with which nodes announce their shutdown or restart to the dispatcher. Thread-safe.</summary>
/// <param name="dispatcher">The dispatcher, which knows the sessions of the nodes.</param>
internal sealed class NodeShutdownService(DispatcherService dispatcher) : Departure.DepartureBase
{
    public override Task<AnnounceResponse> Announce(AnnounceRequest request, ServerCallContext context) =>
        dispatcher.AnnounceAsync(request, restarts: false, context);

    public override Task<AnnounceResponse> AnnounceRestart(AnnounceRequest request, ServerCallContext context) =>
        dispatcher.AnnounceAsync(request, restarts: true, context);
}
