// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Raft;

namespace Swarm.Manager;

/// <summary>Sends each message in a separate call, as SwarmKit does. Runs in the transport's mailbox.</summary>
/// <param name="peer">The connection to the member.</param>
/// <param name="onFailed">
/// Handles the failure of a background call. The call's concurrency slot is held until the handler completes.
/// </param>
internal sealed class PeerCalls(GrpcPeerConnection peer, Func<PeerQueue, Exception, Task> onFailed)
{
    private int _parallel;
    private TaskCompletionSource? _callCompleted;
    private bool _hasWarned;

    /// <summary>Sends the next queued message.</summary>
    /// <param name="isOrdered">True to wait until the message is sent; false to allow concurrent sends.</param>
    /// <exception cref="RpcException"><paramref name="isOrdered"/> is true and the message could not be sent.</exception>
    public async Task SendNextAsync(PeerQueue queue, bool isOrdered)
    {
        while (!isOrdered && _parallel >= RaftTransportLimits.MaxParallelCalls)
        {
            // Every call has a timeout, so this wait is bounded.
            await (_callCompleted ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }

        if (!queue.TryTake(out RaftMessage message))
        {
            return;
        }

        if (isOrdered)
        {
            await SendAsync(message);
        }
        else
        {
            peer.Transport.Mailbox.Observe(SendInParallelAsync(queue, message));
        }
    }

    private async Task SendInParallelAsync(PeerQueue queue, RaftMessage message)
    {
        _parallel++;
        try
        {
            await SendAsync(message);
        }
        catch (Exception e)
        {
            await onFailed(queue, e);
        }

        _parallel--;
        TaskCompletionSource? waiter = _callCompleted;
        _callCompleted = null;
        waiter?.TrySetResult();
    }

    private async Task SendAsync(RaftMessage message)
    {
        var envelope = new RaftEnvelope(new RaftMessageWire(message));
        TimeSpan limit = RaftTransportLimits.SendTimeoutOf(PeerQueue.Size(message));
        try
        {
            using AsyncClientStreamingCall<RaftEnvelope, Api.StreamRaftMessageResponse> call = peer.Invoker.AsyncClientStreamingCall(
                RaftMethods.Stream,
                null,
                peer.CreateCallOptions(limit)
            );
            await call.RequestStream.WriteAsync(envelope, CancellationToken.None);
            await call.RequestStream.CompleteAsync();
            await call.ResponseAsync;
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Unimplemented)
        {
            await peer.Invoker.AsyncUnaryCall(RaftMethods.Process, null, peer.CreateCallOptions(limit), envelope);
        }

        // Wait for an accepted message, because the member's kind may be out of date until then.
        if (!_hasWarned)
        {
            _hasWarned = true;
            ConsensusLog.SwarmKitManagerFound(peer.Transport.Logger, peer.Peer.NodeId, peer.Peer.Address);
        }
    }
}
