// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Rpc.Internal;

namespace Swarm.Tests.Clients;

/// <summary>Fails the first attempt of each write with a connection error, after running a callback that may forward the call.</summary>
internal sealed class FirstAttempt(Func<Func<Task>, Task> run) : Interceptor
{
    private readonly HashSet<string> _keys = [];

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation
    )
    {
        var broken = new Status(StatusCode.Unavailable, "the connection broke");
        return context.Options.Headers?.GetValue(RetryProtocol.KeyHeader) is { } key && _keys.Add(key)
            ? new(FailAsync(), Task.FromResult(Metadata.Empty), () => broken, static () => [], static () => { })
            : continuation(request, context);

        async Task<TResponse> FailAsync()
        {
            await run(() => continuation(request, context).ResponseAsync);
            throw new RpcException(broken);
        }
    }
}
