// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Swarm.Client;

/// <summary>Throws <see cref="OperationCanceledException"/> if the caller cancels a call with one response. Thread-safe.</summary>
internal sealed class CancellationInterceptor : Interceptor
{
    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation)
    {
        AsyncUnaryCall<TResponse> call = continuation(request, context);
        CancellationToken cancellationToken = context.Options.CancellationToken;
        return cancellationToken.CanBeCanceled
            ? new AsyncUnaryCall<TResponse>(
                ConvertAsync(call.ResponseAsync, cancellationToken),
                call.ResponseHeadersAsync,
                call.GetStatus,
                call.GetTrailers,
                call.Dispose)
            : call;
    }

    private static async Task<T> ConvertAsync<T>(Task<T> response, CancellationToken cancellationToken)
    {
        try
        {
            return await response;
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Cancelled && cancellationToken.IsCancellationRequested)
        {
            throw new OperationCanceledException("The call was cancelled.", e, cancellationToken);
        }
    }
}
