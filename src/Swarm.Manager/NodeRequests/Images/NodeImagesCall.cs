// SPDX-License-Identifier: Apache-2.0
using System.Threading.Channels;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>
/// One request for the images of one node. It holds only a few messages, so the sender waits for a slow node. Runs only in the mailbox of the
/// service.
/// </summary>
#pragma warning disable CA1001 // The token source has no timer, and a read can still use its token after the end.
internal sealed class NodeImagesCall(string nodeId)
#pragma warning restore CA1001
{
    private const int MaxWaiting = 8;

    private readonly TaskCompletionSource<NodeImagesResult> _result = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stop = new();
    private readonly Channel<NodeImagesRequest> _requests = Channel.CreateBounded<NodeImagesRequest>(
        new BoundedChannelOptions(MaxWaiting) { SingleReader = true, SingleWriter = true }
    );

    /// <summary>The id under which the node connects. Null if the request was never sent.</summary>
    public string? Id { get; set; }

    /// <summary>True if the result is known. Further messages are then ignored.</summary>
    public bool HasEnded => _result.Task.IsCompleted;

    /// <summary>Waits for the result of the node.</summary>
    /// <param name="client">Cancelled when the client has disconnected.</param>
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

    /// <summary>Sends a message. Waits while the node is busy with earlier messages.</summary>
    /// <param name="request">The message.</param>
    /// <param name="timeout">The maximum time to wait. After that, the request fails for this node.</param>
    public async Task SendAsync(NodeImagesRequest request, TimeSpan timeout, TimeProvider time)
    {
        if (HasEnded || _requests.Writer.TryWrite(request))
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
            // The node has sent its result in the meantime, for example because its disk is full.
        }
        catch (OperationCanceledException)
        {
            Fail(
                new SwarmException(
                    SwarmErrorCode.DeadlineExceeded,
                    $"the node accepted no data for {timeout.TotalSeconds:0.###} s. Repeat the request for this node"
                )
            );
        }
    }

    /// <summary>Connects the node. The end of this method ends the node's call.</summary>
    /// <param name="node">The messages from the node.</param>
    /// <param name="requests">The messages for the node.</param>
    /// <param name="disconnected">Cancelled when the node has disconnected.</param>
    /// <exception cref="SwarmException">The client has ended its request. The node discards what it has received.</exception>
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
                End(result);
                return;
            }
        }
        catch (Exception e) when (e is RpcException or OperationCanceledException or InvalidOperationException or IOException)
        {
            // The node has disconnected, or the request has ended.
        }
        finally
        {
            registration.Unregister();
        }

        Fail(new SwarmException(SwarmErrorCode.Unavailable, "the connection to the node was lost. Repeat the request for this node"));
        throw new SwarmException(SwarmErrorCode.Aborted, "the client has ended its request");
    }

    /// <summary>Ends the request with an error. Does nothing after its end.</summary>
    public void Fail(SwarmException reason) => End(new NodeImagesResult { NodeId = nodeId, Error = reason.Message });

    /// <summary>Stops the node if it still works on the request.</summary>
    public void Stop()
    {
        _requests.Writer.TryComplete();
        _stop.Cancel();
    }

    private void End(NodeImagesResult result)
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
            // The node has disconnected, or the request has ended. The other direction reports this.
        }
    }
}
