// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Rpc;

namespace Swarm.Client;

/// <summary>Lets reads accept an earlier state while the managers have no leader. Thread-safe.</summary>
/// <param name="onEarlierState">Called for each response with an earlier state, before the caller receives it.</param>
internal sealed class EarlierStateInterceptor(Action<DateTimeOffset>? onEarlierState) : Interceptor
{
    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation
    )
    {
        if (!Failover.IsRead(context.Method))
        {
            return continuation(request, context);
        }

        CallOptions options = context.Options.WithHeaders(EarlierState.Accept(context.Options.Headers));
        AsyncUnaryCall<TResponse> call = continuation(
            request,
            new ClientInterceptorContext<TRequest, TResponse>(context.Method, context.Host, options)
        );
        return new AsyncUnaryCall<TResponse>(ReadAsync(call), call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers, call.Dispose);
    }

    private async Task<T> ReadAsync<T>(AsyncUnaryCall<T> call)
    {
        T response = await call.ResponseAsync;
        if (EarlierState.Find(call.GetTrailers()) is { } since)
        {
            onEarlierState?.Invoke(since);
        }

        return response;
    }
}
