// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Swarm.Rpc.Tls;

/// <summary>
/// Client interceptor that keeps the nodes' frequent untraced calls out of the application's traces. The gRPC library's activities cannot
/// be turned off, so they are given an unsampled parent.
/// </summary>
internal sealed class CallTracing : Interceptor
{
    private static readonly Activity Unsampled = StartUnsampled();

    /// <summary>
    /// Adds the caller's trace context, if any, to a request. Leaving this to <see cref="HttpClient"/> would start an extra activity.
    /// </summary>
    public static void Propagate(HttpRequestMessage request)
    {
        if (Activity.Current is { } current && current.TraceId != Unsampled.TraceId)
        {
            DistributedContextPropagator.Current.Inject(current, request, static (carrier, name, value) =>
            {
                if (!((HttpRequestMessage)carrier!).Headers.Contains(name))
                {
                    ((HttpRequestMessage)carrier).Headers.TryAddWithoutValidation(name, value);
                }
            });
        }
    }

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation
    ) => Start(() => continuation(request, context));

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncServerStreamingCallContinuation<TRequest, TResponse> continuation
    ) => Start(() => continuation(request, context));

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncClientStreamingCallContinuation<TRequest, TResponse> continuation
    ) => Start(() => continuation(context));

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncDuplexStreamingCallContinuation<TRequest, TResponse> continuation
    ) => Start(() => continuation(context));

    private static T Start<T>(Func<T> start)
    {
        Activity? before = Activity.Current;
        Activity.Current = before ?? Unsampled;
        try
        {
            return start();
        }
        finally
        {
            Activity.Current = before;
        }
    }

    // The activity is never stopped, so no listener exports it.
    private static Activity StartUnsampled()
    {
        Activity? before = Activity.Current;
        Activity.Current = null;
#pragma warning disable CA2000
        Activity activity = new Activity("swarm.untraced").SetIdFormat(ActivityIdFormat.W3C).Start();
#pragma warning restore CA2000
        activity.ActivityTraceFlags = ActivityTraceFlags.None;
        Activity.Current = before;
        return activity;
    }
}
