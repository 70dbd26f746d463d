// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Standalone.Containers;
using Swarm.EngineApi.Standalone.Engines;
using Swarm.EngineApi.Standalone.Images;

namespace Swarm.EngineApi.Standalone.Systems;

/// <summary>The routes that describe the cluster, and the routes that one engine handles for all.</summary>
internal static class StandaloneSystemRoutes
{
    // The first engine builds images. All requests of a build must reach the same engine.
    private static readonly string[] FirstEngine = ["/auth", "/build", "/build/cancel", "/session", "/grpc"];

    public static void Map(RouteGroup routes)
    {
        routes.Head("/_ping", static request => PingAsync(request, ReadOnlyMemory<byte>.Empty));
        routes.Get("/_ping", static request => PingAsync(request, "OK"u8.ToArray()));
        routes.Get("/info", DescribeAsync);
        routes.Get("/version", static request => request.WriteJsonAsync(ClusterVersion.Create(request.Cluster().Describe())));
        routes.Get("/system/df", MeasureAsync);
        routes.Get("/events", EventMerger.SendAsync);
        routes.Post("/build/prune", static request => StandaloneContainerRoutes.PruneAsync(request, "/build/prune"));
        routes.Get(
            "/distribution/" + StandaloneRequests.AnyPath,
            static request => StandaloneImageRoutes.ForwardToFirstAsync(request, "/distribution/" + request.GetReference()));
        foreach (string path in FirstEngine)
        {
            routes.Post(path, request => StandaloneImageRoutes.ForwardToFirstAsync(request, path));
        }

        // Clients that try several kinds of objects continue after an error with "not supported".
        routes.Other(static request => throw new EngineApiException(
            StatusCodes.Status501NotImplemented,
            $"{request.Http.Request.Method} {request.Http.Request.Path} is not supported: this is a cluster of Docker Engines without Swarm "
                + "mode. For services, start swarmd without --standalone."));
    }

    private static Task PingAsync(EngineRequest request, ReadOnlyMemory<byte> body)
    {
        IHeaderDictionary headers = request.Http.Response.Headers;
        headers.CacheControl = "no-cache, no-store, must-revalidate";
        headers.Pragma = "no-cache";
        headers["Builder-Version"] = "2";
        headers["Swarm"] = "inactive";
        return request.WriteAsync(body, "text/plain; charset=utf-8");
    }

    // Also works if no engine responds, because the response explains why.
    private static async Task DescribeAsync(EngineRequest request)
    {
        StandaloneCluster cluster = request.Cluster();
        IReadOnlyList<EngineResult> infos = cluster.Members.Any(static m => m.Status.State == EngineState.Ready)
            ? await cluster.FindAllAsync(request, "/info")
            : [];
        await request.WriteJsonAsync(ClusterInfo.Merge(
            Environment.MachineName, cluster.Strategy, [.. infos.Select(static i => i.Json)], cluster.Describe()));
    }

    private static async Task MeasureAsync(EngineRequest request)
    {
        StandaloneCluster cluster = request.Cluster();
        EngineCall call = EngineCall.Get("/system/df" + request.Http.Request.QueryString);

        // An engine with many images needs minutes.
        IReadOnlyList<EngineResult> results = await StandaloneCluster.SendAllAsync(request, cluster.GetReady(), call, Timeout.InfiniteTimeSpan);
        await request.WriteJsonAsync(ClusterUsage.Merge(results.Select(static r => (r.Engine, r.Json))));
    }
}
