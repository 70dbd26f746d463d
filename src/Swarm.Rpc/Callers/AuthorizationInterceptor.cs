// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>
/// A server interceptor that authenticates and authorizes callers. Services get the caller's identity from
/// <see cref="ServerCallContextExtensions.GetCaller"/>.
/// </summary>
/// <remarks>
/// A certificate is accepted if it belongs to this cluster (O), specifies a role (OU), has not expired, and does not identify a removed
/// node or revoked client. Removal, demotion, revocation and reservation are rechecked on every request and response message. Expiration
/// is rechecked mid-call only for clients. A forwarded call carries the original caller's identity, which is trusted only if a manager sent
/// it. Thread-safe.
/// </remarks>
internal sealed class AuthorizationInterceptor(CallerAuthorizer authorizer, Func<ServerCallContext, PeerIdentity> getPeer) : Interceptor
{
    /// <inheritdoc/>
    public override Task<TResponse> UnaryServerHandler<TRequest, TResponse>(
        TRequest request,
        ServerCallContext context,
        UnaryServerMethod<TRequest, TResponse> continuation
    )
    {
        CallerIdentity caller = Authorize(context);
        return CheckResponse(continuation(request, context), caller, context);
    }

    /// <inheritdoc/>
    public override Task<TResponse> ClientStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream,
        ServerCallContext context,
        ClientStreamingServerMethod<TRequest, TResponse> continuation
    )
    {
        CallerIdentity caller = Authorize(context);
        return CheckResponse(continuation(CheckRequests(requestStream, caller, context), context), caller, context);
    }

    /// <inheritdoc/>
    public override Task ServerStreamingServerHandler<TRequest, TResponse>(
        TRequest request,
        IServerStreamWriter<TResponse> responseStream,
        ServerCallContext context,
        ServerStreamingServerMethod<TRequest, TResponse> continuation
    ) => continuation(request, CheckResponses(responseStream, Authorize(context), context), context);

    /// <inheritdoc/>
    public override Task DuplexStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream,
        IServerStreamWriter<TResponse> responseStream,
        ServerCallContext context,
        DuplexStreamingServerMethod<TRequest, TResponse> continuation
    )
    {
        CallerIdentity caller = Authorize(context);
        return continuation(CheckRequests(requestStream, caller, context), CheckResponses(responseStream, caller, context), context);
    }

    private CallerIdentity Authorize(ServerCallContext context)
    {
        CallerIdentity caller = authorizer.AuthorizeCall(getPeer(context), context.Method, context.RequestHeaders);
        context.SetCaller(caller);
        return caller;
    }

    // A caller can lose its permissions between opening a stream and sending the first message.
    private CheckedStreamReader<T> CheckRequests<T>(IAsyncStreamReader<T> requests, CallerIdentity caller, ServerCallContext context)
    {
        PeerIdentity peer = getPeer(context);
        string method = context.Method;
        string[] managers = authorizer.FindRequiredManagers(caller, method);
        return new CheckedStreamReader<T>(requests, () =>
        {
            authorizer.RequireManagers(managers);
            if (caller.Role.IsClient())
            {
                authorizer.CheckOpenCall(caller, peer);
            }
            else if (authorizer.CheckOpenNodeCall(caller, peer, method) is { } demoted)
            {
                context.SetCaller(demoted);
            }
        });
    }

    // Streams can stay open for days.
    private IServerStreamWriter<T> CheckResponses<T>(IServerStreamWriter<T> responses, CallerIdentity caller, ServerCallContext context)
    {
        string method = context.Method;
        if (!authorizer.MustCheckResponses(caller, method))
        {
            return responses;
        }

        PeerIdentity peer = getPeer(context);
        string[] managers = authorizer.FindRequiredManagers(caller, method);
        return new CheckedStreamWriter<T>(responses, () =>
        {
            authorizer.RequireManagers(managers);
            if (caller.Role.IsClient())
            {
                authorizer.CheckOpenCall(caller, peer);
            }
            else
            {
                authorizer.CheckOpenNodeCall(caller, peer, method);
            }
        });
    }

    private Task<T> CheckResponse<T>(Task<T> response, CallerIdentity caller, ServerCallContext context)
    {
        string method = context.Method;
        if (!authorizer.MustCheckResponses(caller, method) || authorizer.IsControlWrite(method))
        {
            return response;
        }

        return CheckAsync(getPeer(context));

        async Task<T> CheckAsync(PeerIdentity peer)
        {
            T result = await response;
            authorizer.CheckUnaryResponse(caller, peer, method);
            return result;
        }
    }
}

/// <summary>
/// Runs a check after each read from a request stream, including at end of stream. Exceptions from the check propagate to the service.
/// </summary>
internal sealed class CheckedStreamReader<T>(IAsyncStreamReader<T> inner, Action check) : IAsyncStreamReader<T>
{
    public T Current => inner.Current;

    public async Task<bool> MoveNext(CancellationToken cancellationToken)
    {
        // The read must complete outside the mailbox, or the caller could resume on the thread pool. See the remarks on Inbox.
        bool hasNext = await inner.MoveNext(cancellationToken).ConfigureAwait(false);
        check();
        return hasNext;
    }
}

/// <summary>Runs a check before each write to a response stream. If the check throws, the message is not sent and the call fails.</summary>
internal sealed class CheckedStreamWriter<T>(IServerStreamWriter<T> inner, Action check) : IServerStreamWriter<T>
{
    public WriteOptions? WriteOptions
    {
        get => inner.WriteOptions;
        set => inner.WriteOptions = value;
    }

    public Task WriteAsync(T message)
    {
        check();
        return inner.WriteAsync(message);
    }

    public Task WriteAsync(T message, CancellationToken cancellationToken)
    {
        check();
        return inner.WriteAsync(message, cancellationToken);
    }
}
