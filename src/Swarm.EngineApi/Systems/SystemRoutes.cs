// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Systems;

/// <summary>
/// The routes that describe this node: its state and its versions. The response of the engine contains the state of the cluster, too.
/// </summary>
internal static class SystemRoutes
{
    public static void Map(RouteGroup routes)
    {
        routes.Get("/info", static async request =>
        {
            (JsonDocument? engine, string? problem) = await ReadAsync(request, "/info");
            using (engine)
            {
                ReadOnlyMemory<byte> info = SystemInfo.Write(engine?.RootElement, SwarmInfo.Create(request.Node.Node), problem);
                await request.WriteAsync(info, EngineJson.ContentType);
            }
        });
        routes.Get("/version", static async request =>
        {
            (JsonDocument? engine, _) = await ReadAsync(request, "/version");
            using (engine)
            {
                await request.WriteAsync(SystemVersion.Create(engine?.RootElement));
            }
        });
        routes.Get("/system/df", DiskUsage.SendAsync);
    }

    // Without the engine, the response still describes the cluster.
    private static async Task<(JsonDocument? Engine, string? Problem)> ReadAsync(EngineRequest request, string path)
    {
        JsonDocument? engine = await request.Engine.GetAsync(path, request.Version, request.Aborted);
        return engine?.RootElement.ValueKind == JsonValueKind.Object
            ? (engine, null)
            : (null, await request.Engine.FindProblemAsync(request.Aborted) ?? $"the Docker Engine has no valid response to {path}");
    }
}
