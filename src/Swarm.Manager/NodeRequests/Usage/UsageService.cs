// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;

namespace Swarm.Manager;

/// <summary>The gRPC service that returns how much processor time and memory tasks use. Thread-safe.</summary>
/// <param name="requests">Receives the measurements from the nodes.</param>
internal sealed class UsageService(NodeRequestsService requests) : Usage.UsageBase
{
    public override Task Read(ReadUsageRequest request, IServerStreamWriter<UsageReport> responseStream, ServerCallContext context) =>
        requests.ReadUsageAsync(request, responseStream, context.CancellationToken);
}
