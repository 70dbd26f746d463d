// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>A stream to a node, either direct or through another manager, that carries a single operation.</summary>
internal sealed class NodePipe(IAsyncStreamReader<TaskFrame> fromNode, IAsyncStreamWriter<TaskFrame> toNode, Action close) : IDisposable
{
    /// <summary>The largest image list or usage report that a manager accepts from a node.</summary>
    public const int MaxResultBytes = 4 << 20;

    private readonly TaskCompletionSource<Exception?> _done = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskFrameWriter _nodeQueue = new();
    private readonly TaskFrameWriter _clientQueue = new();

    /// <summary>Gets or sets a callback for the request, when a client's passes through.</summary>
    public Action<TaskRequest>? OnRequest { get; set; }

    /// <summary>Starts this manager's own operation instead of relaying a client's. The channel then owns the pipe.</summary>
    public TaskChannel Open(TaskRequest request, TimeProvider time) => TaskChannel.Open(fromNode, toNode, this, request, time);

    public void Send(TaskFrame frame) => Enqueue(_nodeQueue, frame);

    /// <summary>Relays frames until either side closes. Reads never wait for writes, so a frozen peer cannot block other calls.</summary>
    public async Task RelayAsync(
        IAsyncStreamReader<TaskFrame> fromClient,
        IAsyncStreamWriter<TaskFrame> toClient,
        CancellationToken cancellationToken
    )
    {
        using CancellationTokenRegistration registration = cancellationToken.Register(() => _done.TrySetResult(null));
        _ = WatchAsync(_nodeQueue.RunAsync(toNode), isNode: true);
        _ = WatchAsync(_clientQueue.RunAsync(toClient), isNode: false);
        _ = WatchAsync(CopyAsync(fromNode, _clientQueue), isNode: true);
        _ = WatchAsync(CopyAsync(fromClient, _nodeQueue), isNode: false);
        if (await _done.Task is { } error)
        {
            throw error;
        }
    }

    public void Dispose()
    {
        _nodeQueue.Stop();
        _clientQueue.Stop();
        close();
    }

    private async Task CopyAsync(IAsyncStreamReader<TaskFrame> source, TaskFrameWriter queue)
    {
        while (await source.MoveNext(CancellationToken.None))
        {
            if (source.Current.Request is { } request)
            {
                OnRequest?.Invoke(request);
            }

            Enqueue(queue, source.Current);
        }
    }

    private static void Enqueue(TaskFrameWriter queue, TaskFrame frame)
    {
        if (!queue.TryWrite(frame))
        {
            throw new RpcException(new Status(StatusCode.ResourceExhausted, "the sender ignored flow control"));
        }
    }

    private async Task WatchAsync(Task loop, bool isNode)
    {
        Exception? rejection = null;
        try
        {
            await loop;
        }
        catch (Exception e)
        {
            // A client normally just disconnects, but one that was revoked should learn why its call failed.
            rejection = e is RpcException rpc && rpc.StatusCode != StatusCode.Cancelled ? e : null;
        }

        _done.TrySetResult(isNode ? new SwarmException(SwarmErrorCode.Unavailable, "the connection to the node was lost") : rejection);
    }
}
