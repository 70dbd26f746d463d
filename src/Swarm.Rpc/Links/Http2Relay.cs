// SPDX-License-Identifier: Apache-2.0
using System.Threading.Channels;
using Grpc.Core;
using Swarm.Core;

namespace Swarm.Rpc.Links;

/// <summary>
/// Relays a queued call over gRPC after the server rejects its link. Every call type is relayed as a duplex stream, since they are
/// identical on the wire. Use only from the link's mailbox.
/// </summary>
internal sealed class Http2Relay(ClientCall call) : IDisposable
{
    private static readonly Marshaller<byte[]> Bytes = Marshallers.Create<byte[]>(static bytes => bytes, static bytes => bytes);

    // The caller awaits each write, so this queue stays short.
    private readonly Channel<LinkStream.Outgoing> _requests = Channel.CreateUnbounded<LinkStream.Outgoing>();
    private AsyncDuplexStreamingCall<byte[], byte[]>? _grpc;
    private volatile TaskCompletionSource? _taken;

    public void Add(LinkStream.Outgoing frame) => _requests.Writer.TryWrite(frame);

    /// <summary>Signals that the caller has consumed the latest response. Thread-safe.</summary>
    public void OnTaken() => _taken?.TrySetResult();

    /// <summary>Relays the call until it completes. Does not throw.</summary>
    public async Task RunAsync(Func<CallInvoker> getHttp2, IMethod method, CallOptions options)
    {
        Task sending = Task.CompletedTask;
        try
        {
            var stream = new Method<byte[], byte[]>(MethodType.DuplexStreaming, method.ServiceName, method.Name, Bytes, Bytes);
            _grpc = getHttp2().AsyncDuplexStreamingCall(stream, null, new CallOptions(options.Headers, options.Deadline));
            sending = SendAsync(_grpc.RequestStream);
            while (await _grpc.ResponseStream.MoveNext(CancellationToken.None))
            {
                call.OnHeaders(await _grpc.ResponseHeadersAsync);
                _taken = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                call.Inbox.Put(Packet.Of(_grpc.ResponseStream.Current));
                await (call.HasEnded ? Task.CompletedTask : _taken.Task);
            }

            call.OnEnd(_grpc.GetStatus(), _grpc.GetTrailers());
        }
        catch (RpcException e)
        {
            call.OnEnd(e.Status, e.Trailers);
        }
        catch (Exception e)
        {
            call.Fail(new SwarmException(SwarmErrorCode.Unavailable, $"the connection was lost: {e.Message}", e));
        }

        await sending;
        while (await _requests.Reader.WaitToReadAsync() && _requests.Reader.TryRead(out LinkStream.Outgoing unsent))
        {
            unsent.Fail(call.Error());
        }
    }

    /// <summary>Stops the relay once the call has completed.</summary>
    public void Dispose()
    {
        _requests.Writer.TryComplete();
        _grpc?.Dispose();
        OnTaken();
    }

    private async Task SendAsync(IClientStreamWriter<byte[]> requests)
    {
        while (await _requests.Reader.WaitToReadAsync() && _requests.Reader.TryRead(out LinkStream.Outgoing frame))
        {
            try
            {
                await (
                    frame.Type switch
                    {
                        FrameType.Message => requests.WriteAsync(frame.Payload),
                        FrameType.Complete => requests.CompleteAsync(),
                        _ => Task.CompletedTask,
                    }
                );
                frame.Sent?.TrySetResult();
            }
            catch (Exception e)
            {
                // The response stream reports the same failure.
                frame.Fail(e);
            }
        }
    }
}
