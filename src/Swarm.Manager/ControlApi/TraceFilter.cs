// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>
/// Server interceptor that stores the trace of a call in the service that the call creates or changes. So the trace includes the start of
/// the tasks. Without a trace, it removes the trace of an earlier call. Thread-safe.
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
