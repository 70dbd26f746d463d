// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Systems;

/// <summary>The routes that describe the cluster, and the routes that one engine handles for all.</summary>
internal sealed class StandaloneSystemRoutes(StandaloneCluster cluster)
{
    // The first engine builds images. All requests of a build must reach the same engine.
    private static readonly string[] FirstEngine = ["/auth", "/build", "/build/cancel", "/session", "/grpc"];

    // All engines remove their unused objects.
    private static readonly string[] Prunes = ["/containers/prune", "/images/prune", "/networks/prune", "/volumes/prune", "/build/prune"];

    public static void Map(RouteGroup<StandaloneSystemRoutes> routes)
    {
        routes.Head("/_ping", static (_, request) => EngineEndpoint.WritePingAsync(request, "inactive"));
        routes.Get("/_ping", static (_, request) => EngineEndpoint.WritePingAsync(request, "inactive"));
        routes.Get("/info", static (r, request) => r.DescribeAsync(request));
        routes.Get("/version", static (r, request) => r.GetVersionAsync(request));
        routes.Get("/system/df", static (r, request) => r.SumAsync(request, HttpMethod.Get, "/system/df"));
        routes.Get("/events", static (r, request) => r.ReadEventsAsync(request));
        routes.Get("/distribution/" + StandaloneRequests.AnyPath, static (r, request) =>
            r.ForwardToFirstAsync(request, "/distribution/" + request.GetReference())
        );
        foreach (string path in FirstEngine)
        {
            routes.Post(path, (r, request) => r.ForwardToFirstAsync(request, path));
        }

        foreach (string path in Prunes)
        {
            routes.Post(path, (r, request) => r.SumAsync(request, HttpMethod.Post, path));
        }

        // Clients that try several kinds of objects continue after an error with "not supported".
        routes.Other(
            static (_, request) =>
                throw new EngineApiException(
                    StatusCodes.Status501NotImplemented,
                    $"{request.Http.Request.Method} {request.Http.Request.Path} is not supported: this is a cluster of Docker Engines without Swarm "
                        + "mode. For services, start swarmd without --standalone."
                )
        );
    }

    private Task GetVersionAsync(EngineRequest request) => request.WriteJsonAsync(ClusterVersion.Create(cluster.Describe()));

    private Task ReadEventsAsync(EngineRequest request) => EventMerger.SendAsync(cluster, request);

    private Task ForwardToFirstAsync(EngineRequest request, string path) => cluster.First.ForwardAsync(request, path);

    // Sends a request to all engines, and adds their results. An engine with many images needs minutes.
    private async Task SumAsync(EngineRequest request, HttpMethod method, string path)
    {
        var call = new EngineCall(method, path + request.Http.Request.QueryString);
        IReadOnlyList<EngineResult> results = await StandaloneCluster.SendAllAsync(
            request,
            cluster.GetReady(),
            call,
            Timeout.InfiniteTimeSpan
        );
        await request.WriteJsonAsync(ClusterUsage.Merge(results.Select(static r => (r.Engine, r.Json))));
    }

    // Also works if no engine responds, because the response explains why.
    private async Task DescribeAsync(EngineRequest request)
    {
        IReadOnlyList<EngineResult> infos = cluster.Members.Any(static m => m.Status.State == EngineState.Ready)
            ? await cluster.FindAllAsync(request, "/info")
            : [];
        await request.WriteJsonAsync(
            ClusterInfo.Merge(Environment.MachineName, cluster.Strategy, [.. infos.Select(static i => i.Json)], cluster.Describe())
        );
    }
}
