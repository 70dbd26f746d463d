// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>A transport that drops the responses to some requests. The managers still execute those requests.</summary>
/// <param name="isLost">Decides whether to drop the response to a request.</param>
internal sealed class LossyTransport(INodeTransport inner, Func<object, bool> isLost) : INodeTransport
{
    public IRpcConnector CreateConnector(RpcTrust trust) => new LossyConnector(inner.CreateConnector(trust), isLost);

    public Task<IAsyncDisposable> ServeAsync(
        RpcServerOptions options,
        NodeCredentialsSource credentials,
        CancellationToken cancellationToken
    ) => inner.ServeAsync(options, credentials, cancellationToken);

    private sealed class LossyConnector(IRpcConnector inner, Func<object, bool> isLost) : IRpcConnector
    {
        public IRpcConnection Connect(string address, string serverName) => new LossyConnection(inner.Connect(address, serverName), isLost);
    }

    private sealed class LossyConnection(IRpcConnection inner, Func<object, bool> isLost) : IRpcConnection
    {
        public CallInvoker Invoker { get; } = inner.Invoker.Intercept(new LossyInterceptor(isLost));

        public int Generation => inner.Generation;

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }

    private sealed class LossyInterceptor(Func<object, bool> isLost) : Interceptor
    {
        public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
            TRequest request,
            ClientInterceptorContext<TRequest, TResponse> context,
            AsyncUnaryCallContinuation<TRequest, TResponse> continuation
        )
        {
            AsyncUnaryCall<TResponse> call = continuation(request, context);
            return isLost(request)
                ? new AsyncUnaryCall<TResponse>(
                    LoseAsync(call.ResponseAsync),
                    call.ResponseHeadersAsync,
                    call.GetStatus,
                    call.GetTrailers,
                    call.Dispose
                )
                : call;
        }

        private static async Task<T> LoseAsync<T>(Task<T> response)
        {
            await response;
            throw new RpcException(new Status(StatusCode.Unavailable, "the connection was lost"));
        }
    }
}
