// SPDX-License-Identifier: Apache-2.0
using System.IO.Pipelines;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Agent.Internal;
using Swarm.Agent.Threading;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Requests;

/// <summary>
/// Loads, lists and removes images for clients. Uses a dedicated mailbox and a separate manager connection per request so that large images
/// do not delay heartbeats.
/// </summary>
/// <param name="executors">The node's executors. The first one that supports images is used.</param>
/// <param name="connector">Connects to managers.</param>
/// <param name="mailbox">The mailbox in which image data is copied.</param>
/// <param name="logger">The logger.</param>
/// <param name="stopping">Cancels all requests when the agent stops.</param>
internal sealed partial class ImageRunner(
    IReadOnlyList<IExecutor> executors,
    IRpcConnector connector,
    Mailbox mailbox,
    ILogger logger,
    CancellationToken stopping
)
{
    private const int MaxBufferedBytes = 1024 * 1024;

    /// <summary>Executes one request.</summary>
    /// <param name="manager">The address of the manager that sent the request.</param>
    /// <param name="imagesId">The request ID.</param>
    internal void Run(string manager, string imagesId) => mailbox.Post(() => ExecuteInBackgroundAsync(manager, imagesId));

    private async Task ExecuteInBackgroundAsync(string manager, string imagesId)
    {
        try
        {
            await using IRpcConnection connection = connector.Connect(manager, SwarmAgentOptions.ManagerServerName);
            using AsyncDuplexStreamingCall<ServeImagesRequest, NodeImagesRequest> call = new NodeRequests.NodeRequestsClient(
                connection.Invoker
            ).ServeImages(cancellationToken: stopping);
            await call.RequestStream.WriteAsync(new ServeImagesRequest { ImagesId = imagesId });
            if (await call.ResponseStream.MoveNext(stopping))
            {
                await call.RequestStream.WriteAsync(new ServeImagesRequest { Result = await GetResultAsync(call.ResponseStream) });
                while (await call.ResponseStream.MoveNext(stopping))
                {
                    // The manager completes the call once it has received the result.
                }
            }
        }
        catch (Exception e)
        {
            // The client or manager disconnected. The manager reports the reason to the client.
            if (!stopping.IsCancellationRequested)
            {
                LogEnded(logger, ErrorText.Of(e));
            }
        }
    }

    private async Task<NodeImagesResult> GetResultAsync(IAsyncStreamReader<NodeImagesRequest> requests)
    {
        try
        {
            return new NodeImagesResult { Images = { await ExecuteAsync(requests) } };
        }
        catch (Exception e) when (e is not (RpcException or OperationCanceledException))
        {
            // The archive is invalid, the disk is full or the executor threw.
            return new NodeImagesResult { Error = e.Message.ReplaceLineEndings(" ") };
        }
    }

    private async Task<IReadOnlyList<NodeImage>> ExecuteAsync(IAsyncStreamReader<NodeImagesRequest> requests)
    {
        if (requests.Current.RemoveVolume is { } volume)
        {
            ILocalVolumeRemover remover = executors.OfType<ILocalVolumeRemover>().FirstOrDefault()
                ?? throw new SwarmException(SwarmErrorCode.FailedPrecondition, "no executor can remove volumes");
            await remover.RemoveVolumeAsync(volume.Volume, volume.Identity, stopping);
            return [];
        }

        IExecutor executor = executors.FirstOrDefault(static e => e.Images is not null)
            ?? throw new SwarmException(SwarmErrorCode.FailedPrecondition, "this node has no images because it does not run containers");
        INodeImages images = executor.Images!;
        string name = executor.RuntimeName;
        using var guard = new CancellationGuard(e => CancellationGuard.LogCallbackThrew(logger, name, e), stopping);
        NodeImagesRequest request = requests.Current;
        return request.RequestCase switch
        {
            NodeImagesRequest.RequestOneofCase.List => await images.ListAsync(request.List.Name, request.List.WithLayers, guard.Token),
            NodeImagesRequest.RequestOneofCase.Remove => await images.RemoveAsync(request.Remove.Name, request.Remove.Force, guard.Token),
            NodeImagesRequest.RequestOneofCase.Pull => await images.PullAsync(request.Pull.Name, request.Pull.RegistryAuth, guard.Token),
            NodeImagesRequest.RequestOneofCase.Load => await LoadAsync(images, requests, guard.Token),
            _ => throw new SwarmException(
                SwarmErrorCode.Unimplemented,
                "this node is running an older version that does not support this request"
            ),
        };
    }

    private async Task<IReadOnlyList<NodeImage>> LoadAsync(
        INodeImages images,
        IAsyncStreamReader<NodeImagesRequest> requests,
        CancellationToken cancellationToken
    )
    {
        var pipe = new Pipe(new PipeOptions(pauseWriterThreshold: MaxBufferedBytes, resumeWriterThreshold: MaxBufferedBytes / 2));
        Task<IReadOnlyList<NodeImage>> loading = ReadAsync(images, pipe.Reader, cancellationToken);
        Exception? interruption = null;
        try
        {
            await CopyAsync(requests, pipe.Writer);
        }
        catch (Exception e)
        {
            // The executor must not mistake a truncated archive for a complete one.
            interruption = e;
        }

        await pipe.Writer.CompleteAsync(interruption);
        return await loading;
    }

    private static async Task<IReadOnlyList<NodeImage>> ReadAsync(
        INodeImages images,
        PipeReader archive,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await images.LoadAsync(archive.AsStream(), cancellationToken);
        }
        finally
        {
            // Discard any part of the archive that the executor did not read.
            await archive.CompleteAsync();
        }
    }

    private async Task CopyAsync(IAsyncStreamReader<NodeImagesRequest> requests, PipeWriter archive)
    {
        while (await requests.MoveNext(stopping))
        {
            if (requests.Current.EndOfData || (await archive.WriteAsync(requests.Current.Data.Memory, stopping)).IsCompleted)
            {
                return;
            }
        }

        throw new OperationCanceledException("the client disconnected before sending the complete archive");
    }

    [LoggerMessage(
        EventId = 144,
        EventName = "ImagesInterrupted",
        Level = LogLevel.Debug,
        Message = "A client's image request was interrupted: {Reason}"
    )]
    private static partial void LogEnded(ILogger logger, string reason);
}
