// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Manager;

/// <summary>The gRPC service that returns the logs of tasks on any node. Thread-safe.</summary>
/// <param name="broker">Forwards the log lines from the nodes.</param>
internal sealed class LogsService(LogBrokerService broker) : Logs.LogsBase
{
    public override Task SubscribeLogs(
        SubscribeLogsRequest request, IServerStreamWriter<SubscribeLogsMessage> responseStream, ServerCallContext context) =>
        broker.SubscribeAsync(request, responseStream, context.CancellationToken);
}
