// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api.Ext;

namespace Swarm.Aspire.Tests.Support;

/// <summary>Fails some requests for node images, as if the leader had changed.</summary>
/// <param name="selects">Selects the requests to fail.</param>
/// <param name="max">How many requests fail. The rest succeed.</param>
internal sealed class InterruptedImages(Func<ListImagesRequest, bool> selects, int max = int.MaxValue) : Interceptor
{
    /// <summary>Gets the number of interrupted calls.</summary>
    public int Calls { get; private set; }

    /// <summary>Gets the error that these calls fail with. The default is one that the client retries.</summary>
    public Status Error { get; init; } = new(StatusCode.Unavailable, "the leader has changed");

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncServerStreamingCallContinuation<TRequest, TResponse> continuation
    )
    {
        if (request is not ListImagesRequest list || !selects(list) || Calls == max)
        {
            return continuation(request, context);
        }

        Calls++;
        return new AsyncServerStreamingCall<TResponse>(
            new InterruptedStream<TResponse>(Error),
            Task.FromResult(new Metadata()),
            static () => Status.DefaultSuccess,
            static () => [],
            static () => { }
        );
    }

    private sealed class InterruptedStream<T>(Status error) : IAsyncStreamReader<T>
    {
        public T Current => throw new InvalidOperationException("The call has no response.");

        public Task<bool> MoveNext(CancellationToken cancellationToken) => Task.FromException<bool>(new RpcException(error));
    }
}
