// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Swarm.Rpc;

/// <summary>
/// Server interceptor that identifies the caller and rejects callers that may not call the method. The service reads the identity of the
/// caller with <see cref="ServerCallContextExtensions.GetCaller"/>.
/// </summary>
/// <param name="options">The options for these checks.</param>
/// <remarks>
/// A certificate is accepted if it belongs to this cluster (O), names a role (OU) and has not expired. Its node must not be removed from
/// the cluster, and its client must not be revoked. While a client receives a stream, this is checked again for each message. A manager
/// that forwards a call also sends the identity of the original caller. That identity is ignored if the sender is not a manager.
/// Thread-safe.
/// </remarks>
public sealed class AuthorizationInterceptor(AuthorizationOptions options) : Interceptor
{
    private readonly CallerAuthorizer _authorizer = new(options);

    /// <inheritdoc/>
    public override Task<TResponse> UnaryServerHandler<TRequest, TResponse>(
        TRequest request, ServerCallContext context, UnaryServerMethod<TRequest, TResponse> continuation)
    {
        Authorize(context);
        return continuation(request, context);
    }

    /// <inheritdoc/>
    public override Task<TResponse> ClientStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream,
        ServerCallContext context,
        ClientStreamingServerMethod<TRequest, TResponse> continuation)
    {
        Authorize(context);
        return continuation(requestStream, context);
    }

    /// <inheritdoc/>
    public override Task ServerStreamingServerHandler<TRequest, TResponse>(
        TRequest request,
        IServerStreamWriter<TResponse> responseStream,
        ServerCallContext context,
        ServerStreamingServerMethod<TRequest, TResponse> continuation) =>
        continuation(request, CheckMessages(responseStream, Authorize(context), context), context);

    /// <inheritdoc/>
    public override Task DuplexStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream,
        IServerStreamWriter<TResponse> responseStream,
        ServerCallContext context,
        DuplexStreamingServerMethod<TRequest, TResponse> continuation) =>
        continuation(requestStream, CheckMessages(responseStream, Authorize(context), context), context);

    private CallerIdentity Authorize(ServerCallContext context)
    {
        CallerIdentity caller = _authorizer.AuthorizeCall(options.Peer(context), context.Method, context.RequestHeaders);
        context.SetCaller(caller);
        return caller;
    }

    // A stream can stay open for days. The streams of nodes end with their sessions.
    private IServerStreamWriter<T> CheckMessages<T>(IServerStreamWriter<T> responses, CallerIdentity caller, ServerCallContext context)
    {
        if (!caller.Role.IsClient())
        {
            return responses;
        }

        PeerIdentity peer = options.Peer(context);
        return new CheckedStreamWriter<T>(responses, () => _authorizer.CheckOpenCall(caller, peer));
    }
}
