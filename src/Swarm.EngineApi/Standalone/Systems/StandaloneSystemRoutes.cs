// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Systems;

/// <summary>Handles the cluster-wide system routes, including those delegated to a single engine.</summary>
internal sealed class StandaloneSystemRoutes(StandaloneCluster cluster)
{
    // These go to the first engine, because all requests for a build must reach the same one.
    private static readonly string[] FirstEngine = ["/auth", "/build", "/build/cancel", "/session", "/grpc"];

    // Prune requests go to every engine.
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

        // Clients that probe several object kinds move on to the next if the error contains "not supported".
        routes.Other(
            static (_, request) =>
                throw new EngineApiException(
                    StatusCodes.Status501NotImplemented,
                    $"{request.Http.Request.Method} {request.Http.Request.Path} is not supported: this is a cluster of Docker Engines without Swarm "
                        + "mode. To use services, start swarmd without --standalone."
                )
        );
    }

    private Task GetVersionAsync(EngineRequest request) => request.WriteJsonAsync(ClusterVersion.Create(cluster.Describe()));

    private Task ReadEventsAsync(EngineRequest request) => EventMerger.SendAsync(cluster, request);

    private Task ForwardToFirstAsync(EngineRequest request, string path) => cluster.First.ForwardAsync(request, path);

    // Aggregates the results from all engines. There is no timeout, because an engine with many images can take minutes.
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

    // Must succeed even when every engine is down, because this response tells the user why.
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
