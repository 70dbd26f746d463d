// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Swarm.Client;

/// <summary>Sets a deadline on each unary call, so that an unresponsive manager cannot hang its clients. Thread-safe.</summary>
internal sealed class CallTimeoutInterceptor(TimeSpan limit, TimeProvider time) : Interceptor
{
    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation
    )
    {
        DateTime deadline = (time.GetUtcNow() + limit).UtcDateTime;
        if (context.Options.Deadline <= deadline)
        {
            return continuation(request, context);
        }

        CallOptions options = context.Options.WithDeadline(deadline);
        AsyncUnaryCall<TResponse> call = continuation(
            request,
            new ClientInterceptorContext<TRequest, TResponse>(context.Method, context.Host, options)
        );
        return new AsyncUnaryCall<TResponse>(
            ExplainAsync(call.ResponseAsync),
            call.ResponseHeadersAsync,
            call.GetStatus,
            call.GetTrailers,
            call.Dispose
        );
    }

    // Replaces the transport's terse deadline error with an actionable message.
    private async Task<T> ExplainAsync<T>(Task<T> response)
    {
        try
        {
            return await response;
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.DeadlineExceeded)
        {
            throw new RpcException(
                new Status(
                    StatusCode.DeadlineExceeded,
                    $"the manager did not respond within {limit.TotalSeconds:0.#} s. Check its log. Your change may already have been "
                        + "applied.",
                    e
                )
            );
        }
    }
}
