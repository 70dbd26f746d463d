// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>
/// HTTP middleware that adds calls to the caller's trace and starts a trace for each control API write. Heartbeats and routine reads by
/// nodes and dashboards are not traced, to avoid noise.
/// </summary>
internal static class CallActivity
{
    private const string ControlApi = "/docker.swarmkit.v1.Control/";
    private static readonly ActivitySource Activities = new(SwarmTelemetry.RpcServer);

    public static Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        if (
            !Activities.HasListeners()
            || context.GetEndpoint()?.Metadata.GetMetadata<GrpcMethodMetadata>()?.Method.Type != MethodType.Unary
        )
        {
            return next(context);
        }

        string path = context.Request.Path.Value ?? "";
        ActivityContext caller = FindCaller(context.Request.Headers);
        return caller == default && !IsChange(path) ? next(context) : TraceAsync(context, next, path, caller);
    }

    private static bool IsChange(string path) => path.StartsWith(ControlApi, StringComparison.Ordinal) && !MethodPolicy.Of(path).IsRead;

    private static async Task TraceAsync(HttpContext context, RequestDelegate next, string path, ActivityContext caller)
    {
        if (Activity.Current?.Source.HasListeners() == false)
        {
            // ASP.NET Core creates activities for logging even when nothing collects them. Keep those out of the trace.
            Activity.Current = null;
        }

        using Activity? activity = Activities.StartActivity("swarm.rpc.call", ActivityKind.Server, Activity.Current?.Context ?? caller);
        activity?.SetTag("rpc.method", path.TrimStart('/'));
        await next(context);
        if (GrpcStatusTag.FindStatus(context) is { } status and not 0)
        {
            activity?.SetStatus(ActivityStatusCode.Error, ((StatusCode)status).ToString());
        }
    }

    private static ActivityContext FindCaller(IHeaderDictionary headers) =>
        ActivityContext.TryParse(headers.TraceParent, headers.TraceState, isRemote: true, out ActivityContext context) ? context : default;
}
