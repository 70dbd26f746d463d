// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>
/// A server interceptor that stores a call's trace context on the service being created or updated, so that task startup appears in the
/// trace. An untraced call clears the previous context. This type is thread-safe.
/// </summary>
internal sealed class TraceFilter(TimeProvider time) : Interceptor
{
    public override Task<TResponse> UnaryServerHandler<TRequest, TResponse>(
        TRequest request,
        ServerCallContext context,
        UnaryServerMethod<TRequest, TResponse> continuation
    )
    {
        ServiceSpec? spec = request switch
        {
            CreateServiceRequest create => create.Spec,
            UpdateServiceRequest update => update.Spec,
            _ => null,
        };
        if (spec?.Annotations is { } annotations)
        {
            TraceLabel.Set(annotations.Labels, Activity.Current, time.GetUtcNow());
        }

        return continuation(request, context);
    }
}
