// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Swarm.Rpc.Internal;

/// <summary>A client interceptor that passes requests to an in-process server as objects instead of serializing them.</summary>
/// <remarks>
/// The leader stores the object as is, while the other managers deserialize it. Use this only for requests that round-trip exactly: no
/// strings with unpaired surrogates, and no byte strings that wrap mutable buffers.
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
