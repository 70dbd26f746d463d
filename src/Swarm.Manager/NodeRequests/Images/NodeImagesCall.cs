// SPDX-License-Identifier: Apache-2.0
using System.Threading.Channels;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>
/// An image request to a single node. Only a few messages are buffered, so a slow node applies backpressure to the sender. Confined to the
/// service's mailbox.
/// </summary>
#pragma warning disable CA1001 // The token source has no timer, and a read may use its token after completion.
internal sealed class NodeImagesCall(string nodeId)
#pragma warning restore CA1001
{
    private const int MaxWaiting = 8;

    private readonly TaskCompletionSource<NodeImagesResult> _result = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stop = new();
    private readonly Channel<NodeImagesRequest> _requests = Channel.CreateBounded<NodeImagesRequest>(
        new BoundedChannelOptions(MaxWaiting) { SingleReader = true, SingleWriter = true }
    );

    /// <summary>The ID the node uses to connect back, or null if the request was never sent.</summary>
    public string? Id { get; set; }

    /// <summary>True once the result is known, after which further messages are ignored.</summary>
    public bool IsCompleted => _result.Task.IsCompleted;

    /// <summary>Waits for the node's result.</summary>
    /// <param name="client">Canceled when the client disconnects.</param>
    public async Task<NodeImagesResult> GetResultAsync(CancellationToken client)
    {
        CancellationTokenRegistration disconnection = client.Register(() => _result.TrySetCanceled(client));
        try
        {
            return await _result.Task;
        }
        finally
        {
            disconnection.Unregister();
        }
    }

    /// <summary>Sends a message, waiting if the buffer is full.</summary>
    /// <param name="request">The message.</param>
    /// <param name="timeout">How long to wait before failing the request for this node.</param>
    public async Task SendAsync(NodeImagesRequest request, TimeSpan timeout, TimeProvider time)
    {
        if (IsCompleted || _requests.Writer.TryWrite(request))
        {
            return;
        }

        using var limit = new CancellationTokenSource(timeout, time);
        try
        {
            await _requests.Writer.WriteAsync(request, limit.Token);
        }
        catch (ChannelClosedException)
        {
            // The node has already returned a result, for example because its disk is full.
        }
        catch (OperationCanceledException)
        {
            Fail(
                new SwarmException(
                    SwarmErrorCode.DeadlineExceeded,
                    $"the node accepted no data for {timeout.TotalSeconds:0.###} s. Retry the request for this node"
                )
            );
        }
    }

    /// <summary>Serves the node's side of the request. The node's call completes when this method does.</summary>
    /// <param name="node">The messages from the node.</param>
    /// <param name="requests">The messages for the node.</param>
    /// <param name="disconnected">Canceled when the node disconnects.</param>
    /// <exception cref="SwarmException">The client abandoned the request. The node discards what it has received.</exception>
    public async Task ServeNodeAsync(
        IAsyncStreamReader<ServeImagesRequest> node,
        IServerStreamWriter<NodeImagesRequest> requests,
        CancellationToken disconnected
    )
    {
        CancellationTokenRegistration registration = disconnected.Register(_stop.Cancel);
        try
        {
            _ = SendRequestsAsync(requests);
            if (await node.MoveNext(_stop.Token) && node.Current.Result is { } result)
            {
                result.NodeId = nodeId;
                Complete(result);
                return;
            }
        }
        catch (Exception e) when (e is RpcException or OperationCanceledException or InvalidOperationException or IOException)
        {
            // The node disconnected or the request was stopped.
        }
        finally
        {
            registration.Unregister();
        }

        Fail(new SwarmException(SwarmErrorCode.Unavailable, "the connection to the node was lost. Retry the request for this node"));
        throw new SwarmException(SwarmErrorCode.Aborted, "the client closed its request");
    }

    /// <summary>Fails the request, unless it has already completed.</summary>
    public void Fail(SwarmException reason) => Complete(new NodeImagesResult { NodeId = nodeId, Error = reason.Message });

    /// <summary>Aborts the request if the node is still working on it.</summary>
    public void Stop()
    {
        _requests.Writer.TryComplete();
        _stop.Cancel();
    }

    private void Complete(NodeImagesResult result)
    {
        _result.TrySetResult(result);
        Stop();
    }

    private async Task SendRequestsAsync(IServerStreamWriter<NodeImagesRequest> requests)
    {
        try
        {
            while (await _requests.Reader.WaitToReadAsync(_stop.Token))
            {
                while (_requests.Reader.TryRead(out NodeImagesRequest? request))
                {
                    await requests.WriteAsync(request);
                }
            }
        }
        catch (Exception e) when (e is RpcException or OperationCanceledException or InvalidOperationException or IOException)
        {
            // The node disconnected or the request was stopped. The read side reports it.
        }
    }
}
