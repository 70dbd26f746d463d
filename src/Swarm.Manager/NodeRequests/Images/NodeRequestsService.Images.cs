// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <content>Fans out image requests to multiple nodes.</content>
internal sealed partial class NodeRequestsService
{
    /// <summary>The maximum size of the image data in one message, in bytes.</summary>
    private const int MaxImageDataBytes = 256 * 1024;

    private readonly Dictionary<string, NodeImagesCall> _images = new(StringComparer.Ordinal);
    private int _imageRequests;

    public override Task ServeImages(
        IAsyncStreamReader<ServeImagesRequest> requestStream,
        IServerStreamWriter<NodeImagesRequest> responseStream,
        ServerCallContext context
    )
    {
        string nodeId = context.GetCaller().NodeId;
        return _runner.Mailbox.RunAsync(async () =>
        {
            if (
                !await requestStream.MoveNext(context.CancellationToken)
                || !_images.TryGetValue(requestStream.Current.ImagesId, out NodeImagesCall? call)
            )
            {
                throw new SwarmException(SwarmErrorCode.NotFound, "the client has already closed its request");
            }

            _runner.StepOrThrow(_ => _machine.ConnectCall(call.Id!, nodeId));
            await call.ServeNodeAsync(requestStream, responseStream, context.CancellationToken);
        });
    }

    internal Task LoadImagesAsync(
        IAsyncStreamReader<LoadImagesRequest> requests,
        IServerStreamWriter<NodeImagesResult> results,
        ServerCallContext context
    )
    {
        ICallerIdentity caller = context.GetCaller();
        CancellationToken client = context.CancellationToken;
        return _runner.Mailbox.RunAsync(async () =>
        {
            if (!await requests.MoveNext(client) || requests.Current.Nodes is not { } nodes)
            {
                throw new SwarmException(SwarmErrorCode.InvalidArgument, "the first request must select the nodes");
            }

            LogImages(_logger, Describe(caller), "is loading images on nodes");
            await UseImagesAsync(
                nodes,
                new NodeImagesRequest { Load = true },
                results,
                calls => CopyAsync(requests, calls, client),
                client
            );
        });
    }

    internal Task ListImagesAsync(ListImagesRequest request, IServerStreamWriter<NodeImagesResult> results, CancellationToken client) =>
        _runner.Mailbox.RunAsync(() =>
            UseImagesAsync(request.Nodes, new NodeImagesRequest { List = request }, results, static _ => Task.CompletedTask, client)
        );

    internal Task PullImageAsync(PullImageRequest request, IServerStreamWriter<NodeImagesResult> results, ServerCallContext context)
    {
        if (Swarm.Core.Internal.ImageReference.FindError(request.Name) is { } problem)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, problem);
        }

        LogImages(_logger, Describe(context.GetCaller()), $"is pulling image {request.Name} on nodes");
        CancellationToken client = context.CancellationToken;
        return _runner.Mailbox.RunAsync(() =>
            UseImagesAsync(request.Nodes, new NodeImagesRequest { Pull = request }, results, static _ => Task.CompletedTask, client)
        );
    }

    internal Task RemoveImageAsync(RemoveImageRequest request, IServerStreamWriter<NodeImagesResult> results, ServerCallContext context)
    {
        if (request.Name.Length == 0)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, "an image name is required");
        }

        LogImages(_logger, Describe(context.GetCaller()), $"is removing image {request.Name} from nodes");
        CancellationToken client = context.CancellationToken;
        return _runner.Mailbox.RunAsync(() =>
            UseImagesAsync(request.Nodes, new NodeImagesRequest { Remove = request }, results, static _ => Task.CompletedTask, client)
        );
    }

    /// <summary>Deletes a local volume. Returns the node's error, or an empty string.</summary>
    internal async Task<string> RemoveVolumeAsync(string nodeId, DataLocation volume, CancellationToken client)
    {
        string error = "";
        var request = new NodeImagesRequest { RemoveVolume = volume };
        await _runner.Mailbox.RunAsync(() =>
            UseImagesAsync(new ImageNodes { NodeIds = { nodeId } }, request, KeepError, static _ => Task.CompletedTask, client)
        );
        return error;

        Task KeepError(NodeImagesResult result)
        {
            error = result.Error;
            return Task.CompletedTask;
        }
    }

    internal static string Describe(ICallerIdentity caller) => caller.IsLocal ? "a local user" : $"{caller.Role} {caller.NodeId}";

    private Task UseImagesAsync(
        ImageNodes? nodes,
        NodeImagesRequest first,
        IServerStreamWriter<NodeImagesResult> results,
        Func<IReadOnlyList<NodeImagesCall>, Task> send,
        CancellationToken client
    ) => UseImagesAsync(nodes, first, result => results.WriteAsync(result, CancellationToken.None), send, client);

    // A node's failure is returned as its result, so that the other nodes can continue.
    private async Task UseImagesAsync(
        ImageNodes? nodes,
        NodeImagesRequest first,
        Func<NodeImagesResult, Task> report,
        Func<IReadOnlyList<NodeImagesCall>, Task> send,
        CancellationToken client
    )
    {
        if (_imageRequests >= NodeRequestOptions.MaxImageRequests)
        {
            throw new SwarmException(
                SwarmErrorCode.ResourceExhausted,
                $"the limit of {_imageRequests} concurrent image requests has been reached. Try again later"
            );
        }

        _imageRequests++;
        var calls = new List<NodeImagesCall>();
        try
        {
            // Clients list layers to choose the nodes for a load.
            bool isConfidential = first.Load || first.List is { WithLayers: true } || first.Pull is { RegistryAuth.Length: > 0 };
            foreach (Node node in _runner.Step(_ => _machine.SelectImageNodes(nodes, isConfidential)))
            {
                calls.Add(StartRequest(node));
            }

            await SendAsync(calls, first);
            await send(calls);
            foreach (NodeImagesCall call in calls)
            {
                await report(await call.GetResultAsync(client));
            }
        }
        finally
        {
            _imageRequests--;
            foreach (NodeImagesCall call in calls)
            {
                EndRequest(call);
            }
        }
    }

    private NodeImagesCall StartRequest(Node node)
    {
        var call = new NodeImagesCall(node.Id);
        try
        {
            call.Id = _runner.Step(now => _machine.StartImages(node, now));
            _images.Add(call.Id, call);
        }
        catch (SwarmException e)
        {
            call.Fail(e);
        }

        return call;
    }

    private void EndRequest(NodeImagesCall call)
    {
        call.Stop();
        if (call.Id is { } id)
        {
            _images.Remove(id);
            _runner.Step(_ => _machine.EndCall(id));
        }
    }

    // Streams at the pace of the slowest node, so the archive never has to be stored here.
    private async Task CopyAsync(
        IAsyncStreamReader<LoadImagesRequest> requests,
        IReadOnlyList<NodeImagesCall> calls,
        CancellationToken client
    )
    {
        while (calls.Any(static c => !c.IsCompleted))
        {
            if (!await requests.MoveNext(client))
            {
                await SendAsync(calls, new NodeImagesRequest { EndOfData = true });
                return;
            }

            if (requests.Current.Data.Length > MaxImageDataBytes)
            {
                throw new SwarmException(
                    SwarmErrorCode.InvalidArgument,
                    $"a message can contain at most {MaxImageDataBytes / 1024} KiB of archive data"
                );
            }

            await SendAsync(calls, new NodeImagesRequest { Data = requests.Current.Data });
        }
    }

    private async Task SendAsync(IReadOnlyList<NodeImagesCall> calls, NodeImagesRequest request)
    {
        foreach (NodeImagesCall call in calls)
        {
            await call.SendAsync(request, NodeRequestOptions.ImageStallTimeout, _runner.Mailbox.Time);
        }
    }

    [LoggerMessage(EventId = 246, EventName = "ImagesRequested", Level = LogLevel.Information, Message = "{Caller} {Action}")]
    private static partial void LogImages(ILogger logger, string caller, string action);
}
