// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Swarm.Tests.Clients;

/// <summary>Rejects extension RPCs as a SwarmKit manager would, forcing the client to fall back to the standard API.</summary>
internal sealed class SwarmKitInterceptor : Interceptor
{
    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation
    )
    {
        if (!context.Method.ServiceName.StartsWith("swarm.ext.", StringComparison.Ordinal))
        {
            return continuation(request, context);
        }

        var status = new Status(StatusCode.Unimplemented, $"unknown service {context.Method.ServiceName}");
        return new AsyncUnaryCall<TResponse>(
            Task.FromException<TResponse>(new RpcException(status)),
            Task.FromResult(new Metadata()),
            () => status,
            static () => [],
            static () => { }
        );
    }
}
