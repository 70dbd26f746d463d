// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Manager;

/// <content>Streams. They end when the leader changes.</content>
internal sealed partial class ForwardedCall
{
    private const string LeadershipLost = "the connection ended, because the leader of the cluster changed";

    /// <summary>True after a part of the response was sent to the caller. Then the call cannot start again.</summary>
    private bool _hasResponded;

    public Task ServerStreamingAsync<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        TRequest request,
        IServerStreamWriter<TResponse> responses,
        ServerStreamingServerMethod<TRequest, TResponse> handler)
        where TRequest : class
        where TResponse : class
    {
        return StreamAsync<TRequest, bool>(requests: null, RunHereAsync, RunOnLeaderAsync);

        async Task<bool> RunHereAsync(ServerCallContext context)
        {
            await handler(request, new ResponseWriter<TResponse>(this, responses), context);
            return true;
        }

        async Task<bool> RunOnLeaderAsync(CallInvoker leader, CallOptions options)
        {
            using AsyncServerStreamingCall<TResponse> call = leader.AsyncServerStreamingCall(method, null, options, request);
            await RelayAsync(call.ResponseStream, call.ResponseHeadersAsync, responses);
            CopyTrailers(call.GetTrailers());
            return true;
        }
    }

    public Task<TResponse> ClientStreamingAsync<TRequest, TResponse>(
        Method<TRequest, TResponse> method, IAsyncStreamReader<TRequest> requests, ClientStreamingServerMethod<TRequest, TResponse> handler)
        where TRequest : class
        where TResponse : class
    {
        var source = new ForwardedRequests<TRequest>(requests, _context.CancellationToken);
        return StreamAsync(source, RunHereAsync, RunOnLeaderAsync);

        Task<TResponse> RunHereAsync(ServerCallContext context) => handler(source.ToReader(), context);

        async Task<TResponse> RunOnLeaderAsync(CallInvoker leader, CallOptions options)
        {
            using AsyncClientStreamingCall<TRequest, TResponse> call = leader.AsyncClientStreamingCall(method, null, options);
            _ = source.SendToAsync(call.RequestStream, options.CancellationToken);
            TResponse response = await call.ResponseAsync;
            await ForwardHeadersAsync(call.ResponseHeadersAsync);
            CopyTrailers(call.GetTrailers());
            return response;
        }
    }

    public Task DuplexStreamingAsync<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        IAsyncStreamReader<TRequest> requests,
        IServerStreamWriter<TResponse> responses,
        DuplexStreamingServerMethod<TRequest, TResponse> handler)
        where TRequest : class
        where TResponse : class
    {
        var source = new ForwardedRequests<TRequest>(requests, _context.CancellationToken);
        return StreamAsync(source, RunHereAsync, RunOnLeaderAsync);

        async Task<bool> RunHereAsync(ServerCallContext context)
        {
            await handler(source.ToReader(), responses, context);
            return true;
        }

        async Task<bool> RunOnLeaderAsync(CallInvoker leader, CallOptions options)
        {
            using AsyncDuplexStreamingCall<TRequest, TResponse> call = leader.AsyncDuplexStreamingCall(method, null, options);
            _ = source.SendToAsync(call.RequestStream, options.CancellationToken);
            await RelayAsync(call.ResponseStream, call.ResponseHeadersAsync, responses);
            CopyTrailers(call.GetTrailers());
            return true;
        }
    }

    // The requests are null if the call has only one request.
    private async Task<T> StreamAsync<TRequest, T>(
        ForwardedRequests<TRequest>? requests, Func<ServerCallContext, Task<T>> runHere, Func<CallInvoker, CallOptions, Task<T>> runOnLeader)
        where TRequest : class
    {
        while (true)
        {
            LeaderRoute route = await RouteAsync();
            Exception failure;
            var attempt = CancellationTokenSource.CreateLinkedTokenSource(_context.CancellationToken, route.StreamsEnd);
            try
            {
                return route.IsLocal
                    ? await runHere(new LeaderBoundContext(_context, attempt.Token))
                    : await runOnLeader(route.Invoker, Options(attempt.Token));
            }
            catch (Exception e) when (e is RpcException or SwarmException or OperationCanceledException or ObjectDisposedException)
            {
                // A service of this manager may have processed requests of the stream. Then they must not be sent again.
                bool canRestart = !_hasResponded && (requests is null || (!route.IsLocal && requests.CanRestart));
                failure = canRestart && ClassifyError(e, route, isRepeatable: false) == ErrorAction.Retry ? e : throw ConvertError(e, route);
            }
            finally
            {
                // Stop all tasks that still copy messages.
                attempt.Cancel();
                attempt.Dispose();
            }

            await WaitBeforeRetryAsync(failure);
        }
    }

    private Exception ConvertError(Exception error, LeaderRoute route)
    {
        if (_context.CancellationToken.IsCancellationRequested)
        {
            return new RpcException(new Status(StatusCode.Cancelled, "the call was cancelled"));
        }

        bool isGivenUp = error is OperationCanceledException or ObjectDisposedException or RpcException { StatusCode: StatusCode.Cancelled };
        if (isGivenUp && route.StreamsEnd.IsCancellationRequested)
        {
            return new SwarmException(SwarmErrorCode.Unavailable, LeadershipLost, error);
        }

        return error is not RpcException failure || route.IsLocal ? error
            : RpcErrors.IsTransportError(failure)
                ? new SwarmException(
                    SwarmErrorCode.Unavailable,
                    $"the connection to the leader was lost: {RpcErrors.ToSwarmException(failure).Message}", failure)
                : ToCallError(failure);
    }

    // Read the next message only after the caller has received this one. So a slow caller also slows down the leader.
    private async Task RelayAsync<T>(IAsyncStreamReader<T> leader, Task<Metadata> headers, IServerStreamWriter<T> origin)
    {
        Task started = ForwardHeadersAsync(headers);
        try
        {
            while (await leader.MoveNext(CancellationToken.None))
            {
                await started;
                _hasResponded = true;
                await origin.WriteAsync(leader.Current);
            }
        }
        finally
        {
            await started;
        }
    }

    private async Task ForwardHeadersAsync(Task<Metadata> coming)
    {
        Metadata headers;
        try
        {
            headers = ForwardedHeaders.ForResponse(await coming);
        }
        catch (RpcException)
        {
            // The result of the call contains the same error.
            return;
        }

        // If a response contains only trailers, gRPC returns them as headers.
        if (headers.Count > 0 && headers.Get(RpcErrors.CodeTrailer) is null)
        {
            _hasResponded = true;
            await _context.WriteResponseHeadersAsync(headers);
        }
    }

    private sealed class ResponseWriter<T>(ForwardedCall call, IServerStreamWriter<T> origin) : IServerStreamWriter<T>
    {
        public WriteOptions? WriteOptions
        {
            get => origin.WriteOptions;
            set => origin.WriteOptions = value;
        }

        public Task WriteAsync(T message)
        {
            call._hasResponded = true;
            return origin.WriteAsync(message);
        }

        public Task WriteAsync(T message, CancellationToken cancellationToken)
        {
            call._hasResponded = true;
            return origin.WriteAsync(message, cancellationToken);
        }
    }
}
