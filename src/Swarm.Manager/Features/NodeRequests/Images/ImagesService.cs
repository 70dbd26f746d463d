// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The gRPC service that loads, pulls, lists and removes images on nodes. Runs on every manager, and needs a leader only to select the
/// nodes. Thread-safe.
/// </summary>
internal sealed partial class ImagesService(
    ManagerGroup group,
    NodeSwitchboard nodes,
    Action<ServerCallContext> reauthorize,
    ILogger logger
) : Images.ImagesBase
{
    private const int MaxRequests = 16;
    private const int MaxDataBytes = 256 * 1024;

    private int _requests;

    public override Task Load(
        IAsyncStreamReader<LoadImagesRequest> requestStream,
        IServerStreamWriter<NodeImagesResult> responseStream,
        ServerCallContext context
    )
    {
        string caller = TaskStreamService.Describe(context.GetCaller());
        return RunAsync(context, async closed =>
        {
            if (!await requestStream.MoveNext(closed) || requestStream.Current.Nodes is not { } selection)
            {
                throw new SwarmException(SwarmErrorCode.InvalidArgument, "the first request must select the nodes");
            }

            LogImages(logger, caller, "is loading images on nodes");
            await FanOutAsync(selection, new NodeImagesRequest { Load = true }, requestStream, responseStream, context, closed);
        });
    }

    public override Task List(ListImagesRequest request, IServerStreamWriter<NodeImagesResult> responseStream, ServerCallContext context) =>
        RunAsync(context, closed =>
            FanOutAsync(request.Nodes, new NodeImagesRequest { List = request }, archive: null, responseStream, context, closed)
        );

    public override Task Remove(RemoveImageRequest request, IServerStreamWriter<NodeImagesResult> responseStream, ServerCallContext context)
    {
        if (request.Name.Length == 0)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, "an image name is required");
        }

        LogImages(logger, TaskStreamService.Describe(context.GetCaller()), $"is removing image {request.Name} from nodes");
        var operation = new NodeImagesRequest { Remove = request };
        return RunAsync(context, closed => FanOutAsync(request.Nodes, operation, archive: null, responseStream, context, closed));
    }

    public override Task Pull(PullImageRequest request, IServerStreamWriter<NodeImagesResult> responseStream, ServerCallContext context)
    {
        if (ImageReference.FindError(request.Name) is { } problem)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, problem);
        }

        LogImages(logger, TaskStreamService.Describe(context.GetCaller()), $"is pulling image {request.Name} on nodes");
        var operation = new NodeImagesRequest { Pull = request };
        return RunAsync(context, closed => FanOutAsync(request.Nodes, operation, archive: null, responseStream, context, closed));
    }

    /// <summary>Resolves the nodes targeted by an image request.</summary>
    /// <param name="selection">The node IDs, or null or empty for all nodes that run containers.</param>
    /// <param name="isConfidential">True if the request carries an image or credentials. Reserved workers get it only by ID.</param>
    /// <returns>The nodes, including disconnected ones.</returns>
    /// <exception cref="SwarmException">A node does not exist.</exception>
    internal static IReadOnlyList<Node> SelectNodes(IStoreReader view, ImageNodes? selection, bool isConfidential)
    {
        if (selection is null || selection.NodeIds.Count == 0)
        {
            return [.. view.All<Node>().Where(node => NodeImagesCall.RunsContainers(node) && !(isConfidential && node.IsReservedWorker()))];
        }

        return
        [
            .. selection
                .NodeIds.Distinct(StringComparer.Ordinal)
                .Select(id => view.Get<Node>(id) ?? throw new SwarmException(SwarmErrorCode.NotFound, $"node {id} not found")),
        ];
    }

    // Streams at the pace of the slowest node, so the archive never has to be stored here.
    private static async Task CopyAsync(IAsyncStreamReader<LoadImagesRequest> archive, NodeImagesCall[] calls, CancellationToken closed)
    {
        while (calls.Any(static call => !call.Result.IsCompleted))
        {
            if (!await archive.MoveNext(closed))
            {
                await ForAllAsync(calls, static call => call.SendAsync(null));
                return;
            }

            ReadOnlyMemory<byte> data = archive.Current.Data.Memory;
            if (data.Length > MaxDataBytes)
            {
                throw new SwarmException(
                    SwarmErrorCode.InvalidArgument,
                    $"a message can contain at most {MaxDataBytes / 1024} KiB of archive data"
                );
            }

            await ForAllAsync(calls, call => call.SendAsync(data));
        }
    }

    private static async Task ForAllAsync(NodeImagesCall[] calls, Func<NodeImagesCall, Task> action)
    {
        Task[] running = [.. calls.Select(action)];
        foreach (Task task in running)
        {
            await task;
        }
    }

    private async Task RunAsync(ServerCallContext context, Func<CancellationToken, Task> handle)
    {
        CancellationToken disconnected = context.CancellationToken;
        try
        {
            await nodes.RunAsync(handle, disconnected);
        }
        catch (OperationCanceledException) when (!disconnected.IsCancellationRequested)
        {
            // This manager is stopping, so make the client retry on another one.
            throw LeaderErrors.NotLeader();
        }
    }

    private async Task FanOutAsync(
        ImageNodes? selection,
        NodeImagesRequest request,
        IAsyncStreamReader<LoadImagesRequest>? archive,
        IServerStreamWriter<NodeImagesResult> results,
        ServerCallContext context,
        CancellationToken closed
    )
    {
        // A stale follower could miss a node that has just joined, send an image to one that has just been reserved, or have admitted a
        // revoked client.
        StoreView state = await group.WaitAndReadAsync(closed);
        reauthorize(context);
        if (_requests >= MaxRequests)
        {
            throw new SwarmException(
                SwarmErrorCode.ResourceExhausted,
                $"the limit of {_requests} concurrent image requests has been reached. Try again later"
            );
        }

        // Clients list layers to choose the nodes for a load.
        bool isConfidential = request.Load || request.List is { WithLayers: true } || request.Pull is { RegistryAuth.Length: > 0 };
        NodeImagesCall[] calls = [.. SelectNodes(state, selection, isConfidential).Select(node => new NodeImagesCall(node, nodes))];
        using CancellationTokenRegistration registration = closed.Register(() => nodes.Mailbox.Post(AbortAll));
        _requests++;
        try
        {
            await ForAllAsync(calls, async call =>
            {
                await call.ConnectAsync(closed);
                call.Start(request);
            });
            if (archive is not null)
            {
                await CopyAsync(archive, calls, closed);
            }

            foreach (NodeImagesCall call in calls)
            {
                NodeImagesResult result = await call.Result;
                closed.ThrowIfCancellationRequested();
                await results.WriteAsync(result, CancellationToken.None);
            }
        }
        finally
        {
            _requests--;
            AbortAll();
        }

        void AbortAll() => Array.ForEach(calls, static call => call.Dispose());
    }

    [LoggerMessage(EventId = 246, EventName = "ImagesRequested", Level = LogLevel.Information, Message = "{Caller} {Action}")]
    private static partial void LogImages(ILogger logger, string caller, string action);
}
