// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;

namespace Swarm.Manager;

/// <summary>Sends queued messages to a native peer over a long-lived stream. Runs in the transport's mailbox.</summary>
internal sealed class PeerStream
{
    private readonly AsyncDuplexStreamingCall<RaftEnvelope, Api.Ext.RaftBatchAck> _call;
    private readonly PeerQueue _queue;
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Exception? _error;

    private PeerStream(AsyncDuplexStreamingCall<RaftEnvelope, Api.Ext.RaftBatchAck> call, PeerQueue queue)
    {
        _call = call;
        _queue = queue;
    }

    /// <summary>Sends messages until the link stops or the connection is replaced, for example after certificate renewal.</summary>
    /// <exception cref="RpcException">The stream failed.</exception>
    public static async Task SendAsync(GrpcPeerConnection peer, PeerQueue queue)
    {
        int generation = peer.Connection.Generation;
        using AsyncDuplexStreamingCall<RaftEnvelope, Api.Ext.RaftBatchAck> call = peer.Invoker.AsyncDuplexStreamingCall(
            RaftMethods.Link,
            null,
            new CallOptions(peer.Transport.Features.CreateHeaders(), cancellationToken: peer.Stop)
        );
        var stream = new PeerStream(call, queue);
        peer.Transport.Mailbox.Observe(stream.WatchAsync());
        using ITimer late = peer.Transport.Mailbox.Time.CreateTimer(
            static call => ((IDisposable)call!).Dispose(),
            call,
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );
        while (!peer.Stop.IsCancellationRequested)
        {
            stream.ThrowIfClosed();
            if (peer.Connection.Generation != generation)
            {
                // Drain this stream first, or messages on the new connection could overtake it.
                late.Change(RaftTransportLimits.SendTimeout, Timeout.InfiniteTimeSpan);
                await call.RequestStream.CompleteAsync();
                await stream._closed.Task;
                return;
            }

            if (queue.TakeBatch(out long bytes) is not { } batch)
            {
                await queue.WaitAsync();
                continue;
            }

            late.Change(RaftTransportLimits.SendTimeoutOf(bytes), Timeout.InfiniteTimeSpan);
            await call.RequestStream.WriteAsync(batch, CancellationToken.None);
            late.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }
    }

    // Detects that the stream has closed, even while it is idle.
    private async Task WatchAsync()
    {
        try
        {
            while (await _call.ResponseStream.MoveNext(CancellationToken.None))
            {
                // The member sends no messages on this stream.
            }

            // The member has received everything.
            _error = new RpcException(new Status(StatusCode.Unavailable, "the member closed the stream"));
            _closed.TrySetResult();
        }
        catch (Exception e)
        {
            _error = e;
            _closed.TrySetException(e);

            // Usually nothing awaits this task. Reading the exception marks it as observed.
            _ = _closed.Task.Exception;
        }

        _queue.Wake();
    }

    private void ThrowIfClosed()
    {
        if (_error is not null)
        {
            throw _error;
        }
    }
}
