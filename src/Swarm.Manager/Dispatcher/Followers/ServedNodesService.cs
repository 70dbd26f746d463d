// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The gRPC service through which followers report on their nodes to the leader. This type is thread-safe.</summary>
internal sealed class ServedNodesService(StoreWriter writer, LeaderMachineRunner runner, DispatcherMachine machine, string managerNodeId)
    : ServedNodes.ServedNodesBase
{
    public override Task Report(
        IAsyncStreamReader<ServedNodeChanges> requestStream,
        IServerStreamWriter<ServedNodeChangesResponse> responseStream,
        ServerCallContext context
    )
    {
        string managerId = context.GetCaller().NodeId;
        return runner.ServeAsync(
            responseStream,
            (stream, now) =>
            {
                machine.OpenLink(stream, managerId, now);
                runner.StartReading(
                    stream,
                    requestStream,
                    (r, time) => machine.OnReport(stream, r, writer.Committed.Index, time),
                    context.CancellationToken
                );
            },
            context.CancellationToken
        );
    }

    public override async Task<ServedNodeWritesResponse> Write(ServedNodeWrites request, ServerCallContext context)
    {
        DispatcherCommand command = DispatcherCommand.ForNodes.FromRequest(request, managerNodeId);
        await writer.SubmitAsync(command.Name, command.Apply, context.CancellationToken);
        return new ServedNodeWritesResponse();
    }
}
