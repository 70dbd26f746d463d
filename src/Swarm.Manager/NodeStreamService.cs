// SPDX-License-Identifier: Apache-2.0
using System.Runtime.ExceptionServices;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>The gRPC service that multiplexes a node's autoscaling and network updates over one stream. Thread-safe.</summary>
internal sealed class NodeStreamService(ScaledServicesFeed scaling, NetworksService networks, Mailbox mailbox) : NodeStream.NodeStreamBase
{
    public override Task Follow(
        IAsyncStreamReader<NodeStreamRequest> requestStream,
        IServerStreamWriter<NodeStreamResponse> responseStream,
        ServerCallContext context
    ) => mailbox.RunAsync(() => FollowAsync(requestStream, new SharedStreamWriter<NodeStreamResponse>(responseStream), context));

    private async Task FollowAsync(
        IAsyncStreamReader<NodeStreamRequest> requests,
        SharedStreamWriter<NodeStreamResponse> responses,
        ServerCallContext context
    )
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken);
        CancellationToken ended = end.Token;
        var scalingPart = new Substream<FollowScaledServicesRequest, ScaledServices>(m => responses.WriteAsync(new() { Scaling = m }));
        var networkPart = new Substream<FollowNetworksRequest, EncodedNetworkChanges>(m => responses.WriteAsync(new() { Networks = m }));
        Task? followsScaling = null;
        Task? followsNetworks = null;
        Exception? cause = null;

        await RunPartAsync(ReadAsync());
        await (followsScaling ?? Task.CompletedTask);
        await (followsNetworks ?? Task.CompletedTask);
        if (cause is not null)
        {
            ExceptionDispatchInfo.Throw(cause);
        }

        async Task ReadAsync()
        {
            while (await requests.MoveNext(ended))
            {
                if (requests.Current.Networks is { } request)
                {
                    followsNetworks ??= RunPartAsync(networks.FollowAsync(networkPart, networkPart, context, ended));
                    await networkPart.DeliverAsync(request, ended);
                }
                else if (requests.Current.Scaling is { } first)
                {
                    followsScaling ??= RunPartAsync(scaling.FollowAsync(first, scalingPart, context, ended));
                }
            }
        }

        // The first part to finish determines the call's status and cancels the others.
        async Task RunPartAsync(Task part)
        {
            try
            {
                await part;
            }
            catch (Exception e)
            {
                cause = ended.IsCancellationRequested ? cause : e;
            }

            end.Cancel();
        }
    }
}
