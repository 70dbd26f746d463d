// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Agent.Sessions;

/// <summary>
/// Multiplexes a session's <c>Scaling.Follow</c> and <c>Networks.Follow</c> calls over one stream. Closing either closes both, and
/// their callers reopen them. This class is thread-safe.
/// </summary>
/// <param name="manager">The invoker for calls to the manager.</param>
/// <param name="mailbox">The mailbox in which the stream is read.</param>
/// <param name="closed">A token that is canceled when the session closes.</param>
#pragma warning disable CA1001 // Callers dispose the shared call, and closing the session cancels it.
internal sealed class NodeStreamInterceptor(CallInvoker manager, Mailbox mailbox, CancellationToken closed) : Interceptor
#pragma warning restore CA1001
{
    private readonly Lock _gate = new();
    private SharedCall? _current;

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncServerStreamingCallContinuation<TRequest, TResponse> continuation
    )
    {
        if (request is not FollowScaledServicesRequest first || GetCall() is not { } call)
        {
            return continuation(request, context);
        }

        mailbox.Post(() => call.StartScalingAsync(first));
        var part = (Substream<TResponse, TRequest>)(object)call.Scaling;
        return new(part, Task.FromResult(Metadata.Empty), GetStatus, GetTrailers, call.Dispose);
    }

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncDuplexStreamingCallContinuation<TRequest, TResponse> continuation
    )
    {
        if (typeof(TRequest) != typeof(FollowNetworksRequest) || GetCall() is not { } call)
        {
            return continuation(context);
        }

        var part = (Substream<TResponse, TRequest>)(object)call.Networks;
        return new(part, part, Task.FromResult(Metadata.Empty), GetStatus, GetTrailers, call.Dispose);
    }

    // Callers get the real status from the exception that their reader throws.
    private static Status GetStatus() => Status.DefaultSuccess;

    private static Metadata GetTrailers() => Metadata.Empty;

    // Returns null if the leader does not support the shared stream.
    private SharedCall? GetCall()
    {
        lock (_gate)
        {
            if (_current is { IsUnsupported: true })
            {
                return null;
            }

            if (_current is null || _current.HasEnded)
            {
                _current = new SharedCall(new NodeStream.NodeStreamClient(manager).Follow(cancellationToken: closed), closed);
                mailbox.Post(_current.ReadAsync);
            }

            return _current;
        }
    }

    private sealed class SharedCall : IDisposable
    {
        private readonly AsyncDuplexStreamingCall<NodeStreamRequest, NodeStreamResponse> _call;
        private readonly CancellationToken _closed;
        private volatile bool _hasEnded;
        private volatile bool _isUnsupported;

        public SharedCall(AsyncDuplexStreamingCall<NodeStreamRequest, NodeStreamResponse> call, CancellationToken closed)
        {
            _call = call;
            _closed = closed;
            var writer = new SharedStreamWriter<NodeStreamRequest>(call.RequestStream);
            Scaling = new(message => writer.WriteAsync(new() { Scaling = message }));
            Networks = new(message => writer.WriteAsync(new() { Networks = message }));
        }

        public Substream<ScaledServices, FollowScaledServicesRequest> Scaling { get; }

        public Substream<NetworkChanges, FollowNetworksRequest> Networks { get; }

        public bool HasEnded => _hasEnded;

        public bool IsUnsupported => _isUnsupported;

        public async Task StartScalingAsync(FollowScaledServicesRequest first)
        {
            try
            {
                await Scaling.WriteAsync(first);
            }
            catch (Exception e) when (e is RpcException or InvalidOperationException or IOException or OperationCanceledException)
            {
                // The call has already closed, and the reader will report why.
            }
        }

        public async Task ReadAsync()
        {
            try
            {
                while (await _call.ResponseStream.MoveNext(_closed))
                {
                    await DeliverAsync(_call.ResponseStream.Current);
                }

                End(null);
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.Unimplemented)
            {
                _isUnsupported = true;
                End(new RpcException(new Status(StatusCode.Unavailable, "the leader does not support a shared stream")));
            }
            catch (Exception e)
            {
                End(e);
            }
        }

        public void Dispose()
        {
            End(new RpcException(new Status(StatusCode.Unavailable, "the other call on the shared stream was closed")));
            _call.Dispose();
        }

        private Task DeliverAsync(NodeStreamResponse response)
        {
            if (response.Networks is { } encoded)
            {
                var changes = new NetworkChanges { Number = encoded.Number, IsComplete = encoded.IsComplete };
                changes.Changes.AddRange(encoded.Changes.Select(NetworkChange.Parser.ParseFrom));
                return Networks.DeliverAsync(changes, _closed);
            }

            // Ignore unknown message types from newer managers.
            return response.Scaling is { } services ? Scaling.DeliverAsync(services, _closed) : Task.CompletedTask;
        }

        private void End(Exception? error)
        {
            _hasEnded = true;
            Scaling.End(error);
            Networks.End(error);
        }
    }
}
