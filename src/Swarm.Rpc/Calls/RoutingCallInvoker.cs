// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Swarm.Core;

namespace Swarm.Rpc.Internal;

/// <summary>Routes each call to an invoker chosen by a delegate. Thread-safe if the delegate is.</summary>
/// <param name="select">Selects the invoker. Exceptions propagate to the caller.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RoutingCallInvoker(Func<IMethod, object?, CallInvoker> select) : CallInvoker
{
    /// <inheritdoc/>
    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    ) => Select(method, request, options).BlockingUnaryCall(method, host, options, request);

    /// <inheritdoc/>
    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    ) => Select(method, request, options).AsyncUnaryCall(method, host, options, request);

    /// <inheritdoc/>
    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    ) => Select(method, request, options).AsyncServerStreamingCall(method, host, options, request);

    /// <inheritdoc/>
    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options
    ) => Select(method, null, options).AsyncClientStreamingCall(method, host, options);

    /// <inheritdoc/>
    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options
    ) => Select(method, null, options).AsyncDuplexStreamingCall(method, host, options);

    private CallInvoker Select(IMethod method, object? request, CallOptions options)
    {
        try
        {
            return select(method, request);
        }
        catch (SwarmException)
        {
            // An application that is stopped during startup has no route, and its callers expect cancellation.
            options.CancellationToken.ThrowIfCancellationRequested();
            throw;
        }
    }
}
