// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;

namespace Swarm.Manager;

/// <summary>The gRPC service that starts programs in running tasks on any node. Thread-safe.</summary>
/// <param name="requests">Connects the clients with the nodes.</param>
internal sealed class ExecService(NodeRequestsService requests) : Exec.ExecBase
{
    public override Task Start(
        IAsyncStreamReader<ExecRequest> requestStream, IServerStreamWriter<ExecResponse> responseStream, ServerCallContext context) =>
        requests.ExecAsync(requestStream, responseStream, context);
}
