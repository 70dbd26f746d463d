// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Swarm.Rpc.Internal;

/// <summary>
/// Server interceptor that identifies the caller and rejects callers that may not call the method. The service reads the identity of the
/// caller with <see cref="ServerCallContextExtensions.GetCaller"/>.
/// </summary>
/// <remarks>
/// A certificate is accepted if it belongs to this cluster (O), names a role (OU) and has not expired. Its node must not be removed from
/// the cluster, and its client must not be revoked. Removal, demotion and revocation are checked again for each message that a caller
/// sends, and for each message that a client or a manager receives. Only the certificate of a client can expire during a call.
/// A manager that forwards a call also sends the identity of the original caller. That identity is ignored if the sender is not a manager.
/// Thread-safe.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class AuthorizationInterceptor(CallerAuthorizer authorizer, Func<ServerCallContext, PeerIdentity> getPeer) : Interceptor
{
    /// <inheritdoc/>
    public override Task<TResponse> UnaryServerHandler<TRequest, TResponse>(
        TRequest request,
        ServerCallContext context,
        UnaryServerMethod<TRequest, TResponse> continuation
    )
    {
        Authorize(context);
        return continuation(request, context);
    }

    /// <inheritdoc/>
    public override Task<TResponse> ClientStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream,
        ServerCallContext context,
        ClientStreamingServerMethod<TRequest, TResponse> continuation
    ) => continuation(CheckRequests(requestStream, Authorize(context), context), context);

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

    // A caller can open a stream, lose its rights, and send its first message only then.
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
            else if (authorizer.CheckOpenCallOfNode(caller, peer, method) is { } demoted)
            {
                context.SetCaller(demoted);
            }
        });
    }

    // A stream can stay open for days. The streams of workers end with their sessions.
    private IServerStreamWriter<T> CheckResponses<T>(IServerStreamWriter<T> responses, CallerIdentity caller, ServerCallContext context)
    {
        string[] managers = authorizer.FindRequiredManagers(caller, context.Method);
        if (managers.Length > 0)
        {
            responses = new CheckedStreamWriter<T>(responses, () => authorizer.RequireManagers(managers));
        }

        if (!caller.Role.IsClient())
        {
            return responses;
        }

        PeerIdentity peer = getPeer(context);
        return new CheckedStreamWriter<T>(responses, () => authorizer.CheckOpenCall(caller, peer));
    }
}

/// <summary>Runs a check after each message of a request stream, and at its end. If the check throws, the service gets this error.</summary>
internal sealed class CheckedStreamReader<T>(IAsyncStreamReader<T> inner, Action check) : IAsyncStreamReader<T>
{
    public T Current => inner.Current;

    public async Task<bool> MoveNext(CancellationToken cancellationToken)
    {
        // A read must end outside of the mailbox, or its caller could continue on the thread pool. See the remarks of Inbox.
        bool hasNext = await inner.MoveNext(cancellationToken).ConfigureAwait(false);
        check();
        return hasNext;
    }
}

/// <summary>
/// Runs a check before each message of a response stream. If the check throws, the message is not sent and the call ends.
/// </summary>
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
