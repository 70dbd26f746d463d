// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Rejects a unary request whose strings would change when serialized, which the manager can't detect. Thread-safe.</summary>
internal sealed class TextInterceptor : Interceptor
{
    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation
    )
    {
        LoneSurrogates.Reject((IMessage)request);
        return continuation(request, context);
    }
}
