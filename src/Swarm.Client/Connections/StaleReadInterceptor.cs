// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Client;

/// <summary>Allows stale reads while the cluster has no leader. Thread-safe.</summary>
/// <param name="onStaleRead">Invoked for each stale response before it is returned to the caller.</param>
internal sealed class StaleReadInterceptor(Action<DateTimeOffset>? onStaleRead) : Interceptor
{
    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation
    )
    {
        if (!Failover.IsRead(context.Method, context.Options))
        {
            return continuation(request, context);
        }

        CallOptions options = context.Options.WithHeaders(StaleReads.Accept(context.Options.Headers));
        AsyncUnaryCall<TResponse> call = continuation(
            request,
            new ClientInterceptorContext<TRequest, TResponse>(context.Method, context.Host, options)
        );
        return new AsyncUnaryCall<TResponse>(ReadAsync(call), call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers, call.Dispose);
    }

    private async Task<T> ReadAsync<T>(AsyncUnaryCall<T> call)
    {
        T response = await call.ResponseAsync;
        if (StaleReads.GetNoLeaderSince(call.GetTrailers()) is { } since)
        {
            onStaleRead?.Invoke(since);
        }

        return response;
    }
}
