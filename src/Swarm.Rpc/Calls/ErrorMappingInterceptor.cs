// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>
/// A server interceptor that maps service exceptions to gRPC statuses. Unexpected exceptions become Internal; their details are logged but
/// not sent to the caller.
/// </summary>
/// <param name="logger">Receives the details of unexpected exceptions.</param>
internal sealed class ErrorMappingInterceptor(ILogger? logger = null) : Interceptor
{
    private readonly ILogger _logger = logger ?? NullLogger.Instance;

    /// <inheritdoc/>
    public override async Task<TResponse> UnaryServerHandler<TRequest, TResponse>(
        TRequest request,
        ServerCallContext context,
        UnaryServerMethod<TRequest, TResponse> continuation
    )
    {
        try
        {
            return await continuation(request, context);
        }
        catch (Exception e) when (e is not RpcException)
        {
            throw Map(e, context);
        }
    }

    /// <inheritdoc/>
    public override async Task<TResponse> ClientStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream,
        ServerCallContext context,
        ClientStreamingServerMethod<TRequest, TResponse> continuation
    )
    {
        var requests = RequestStream<TRequest>.Create(requestStream);
        try
        {
            return await continuation(requests ?? requestStream, context);
        }
        catch (Exception e) when (e is not RpcException)
        {
            throw Map(e, context);
        }
        finally
        {
            if (requests is not null)
            {
                await requests.EndAsync();
            }
        }
    }

    /// <inheritdoc/>
    public override async Task ServerStreamingServerHandler<TRequest, TResponse>(
        TRequest request,
        IServerStreamWriter<TResponse> responseStream,
        ServerCallContext context,
        ServerStreamingServerMethod<TRequest, TResponse> continuation
    )
    {
        try
        {
            await continuation(request, responseStream, context);
        }
        catch (Exception e) when (e is not RpcException)
        {
            throw Map(e, context);
        }
    }

    /// <inheritdoc/>
    public override async Task DuplexStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream,
        IServerStreamWriter<TResponse> responseStream,
        ServerCallContext context,
        DuplexStreamingServerMethod<TRequest, TResponse> continuation
    )
    {
        var requests = RequestStream<TRequest>.Create(requestStream);

        // Only duplex calls need this wrapper; other handlers never write after returning.
        ResponseStream<TResponse>? responses = requests is null ? null : new ResponseStream<TResponse>(responseStream);
        try
        {
            await continuation(requests ?? requestStream, responses ?? responseStream, context);
        }
        catch (Exception e) when (e is not RpcException)
        {
            throw Map(e, context);
        }
        finally
        {
            if (requests is not null)
            {
                await requests.EndAsync();
            }

            if (responses is not null)
            {
                await responses.EndAsync();
            }
        }
    }

    private RpcException Map(Exception error, ServerCallContext context)
    {
        if (error is SwarmException known)
        {
            return RpcErrors.ToRpcException(known);
        }

        if (context.CancellationToken.IsCancellationRequested)
        {
            // The caller has disconnected, so the exception no longer matters.
            return new RpcException(new Status(StatusCode.Cancelled, "the call was canceled"));
        }

        if (error is OperationCanceledException)
        {
            return RpcErrors.ToRpcException(
                new SwarmException(SwarmErrorCode.Unavailable, "the node is stopping or changing its role. Try again.")
            );
        }

        RpcLog.CallFailed(_logger, context.Method, error);
        return RpcErrors.ToRpcException(
            new SwarmException(SwarmErrorCode.Internal, "internal error. For details, see the log of the node that processed the call.")
        );
    }
}
