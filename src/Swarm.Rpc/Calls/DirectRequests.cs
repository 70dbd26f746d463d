// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Swarm.Rpc.Internal;

/// <summary>Client interceptor that passes requests to a server in the same process as objects. Other requests are serialized.</summary>
/// <remarks>
/// The leader stores the object that it receives, and the other managers parse its bytes. So only use this for requests that are equal to
/// their parsed bytes: no text contains half of a surrogate pair, and no byte string wraps a buffer that can change.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class DirectRequests : Interceptor
{
    private static readonly WriteOptions Mark = new();

    internal static bool IsSet(CallOptions options) => ReferenceEquals(options.WriteOptions, Mark);

    /// <inheritdoc/>
    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation
    ) => continuation(request, new(context.Method, context.Host, context.Options.WithWriteOptions(Mark)));
}
