// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Extensions.Logging;
using Swarm.Agent.Threading;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Requests;

/// <summary>Serves image and volume operations. Uses a separate mailbox so that large images do not delay heartbeats.</summary>
/// <param name="executors">The node's executors. The first one that supports images is used.</param>
/// <param name="mailbox">The mailbox in which the executor is called.</param>
/// <param name="logger">The logger.</param>
/// <param name="stopping">Cancels all requests when the agent stops. A pull or removal outlives its stream.</param>
internal sealed class ImageRunner(IReadOnlyList<IExecutor> executors, Mailbox mailbox, ILogger logger, CancellationToken stopping)
{
    /// <summary>Executes one request and sends its result.</summary>
    internal Task ServeAsync(TaskChannel channel) =>
        mailbox.RunAsync(async () =>
        {
            NodeImagesResult result = await GetResultAsync(channel);
            await channel.SendInputAsync(result.ToByteArray(), stopping);
        });

    private async Task<NodeImagesResult> GetResultAsync(TaskChannel channel)
    {
        try
        {
            return new NodeImagesResult { Images = { await ExecuteAsync(channel) } };
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // The archive is invalid, the disk is full or the executor threw.
            return new NodeImagesResult { Error = e.Message.ReplaceLineEndings(" ") };
        }
    }

    private async Task<IReadOnlyList<NodeImage>> ExecuteAsync(TaskChannel channel)
    {
        IExecutor executor = executors.FirstOrDefault(static e => e.Images is not null)
            ?? throw new SwarmException(SwarmErrorCode.FailedPrecondition, "this node has no images because it does not run containers");
        INodeImages images = executor.Images!;
        string name = executor.RuntimeName;
        using var guard = new CancellationGuard(e => CancellationGuard.LogCallbackThrew(logger, name, e), stopping);
        NodeImagesRequest request = channel.Request.Images;
        if (request.RemoveVolume is { } volume)
        {
            await images.RemoveVolumeAsync(volume.Volume, volume.Identity, guard.Token);
            return [];
        }

        return request.RequestCase switch
        {
            NodeImagesRequest.RequestOneofCase.List => await images.ListAsync(request.List.Name, request.List.WithLayers, guard.Token),
            NodeImagesRequest.RequestOneofCase.Remove => await images.RemoveAsync(request.Remove.Name, request.Remove.Force, guard.Token),
            NodeImagesRequest.RequestOneofCase.Pull => await images.PullAsync(request.Pull.Name, request.Pull.RegistryAuth, guard.Token),
            NodeImagesRequest.RequestOneofCase.Load => await images.LoadAsync(channel.AsConnection(), guard.Token),
            _ => throw new SwarmException(
                SwarmErrorCode.Unimplemented,
                "this node is running an older version that does not support this request"
            ),
        };
    }
}
