// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Forwarding;

/// <summary>Forwards all non-cluster requests to the node's Docker Engine.</summary>
internal sealed class ForwardedRoutes(INodeEngine engine)
{
    private const string TaskFilter = "is-task";
    private const string TaskLabel = "com.docker.swarm.task.id";

    // Never forward these, because the engine would apply them to its built-in swarm mode.
    private static readonly PathString[] ClusterPaths = ["/swarm", "/nodes", "/services", "/tasks", "/secrets", "/configs"];

    public static void Map(RouteGroup<ForwardedRoutes> routes)
    {
        routes.Get("/containers/json", static (r, request) => r.ListAsync(request));
        routes.Other(static (r, request) => r.ForwardAsync(request));
    }

    private Task ForwardAsync(EngineRequest request) =>
        Array.Exists(ClusterPaths, EngineTransformer.GetPath(request.Http).StartsWithSegments)
            ? throw EngineApiException.NoRoute()
            : engine.ForwardAsync(request);

    // Apply the is-task filter here, because the engine doesn't know which containers are cluster tasks.
    private async Task ListAsync(EngineRequest request)
    {
        string text = request.Query("filters");
        if (
            !text.Contains(TaskFilter, StringComparison.Ordinal)
            || Filters.Parse(text).GetFlag(TaskFilter) is not { } isTask
            || JsonNode.Parse(text) is not JsonObject filters
        )
        {
            await engine.ForwardAsync(request);
            return;
        }

        // The limit applies after filtering and implies that stopped containers are included.
        _ = int.TryParse(request.Query("limit"), NumberStyles.None, CultureInfo.InvariantCulture, out int limit);
        filters.Remove(TaskFilter);
        string all = limit > 0 || request.Flag("all") ? "1" : "0";
        string size = request.Flag("size") ? "1" : "0";
        using JsonDocument? found = await engine.ReadAsync(
            $"/containers/json?all={all}&size={size}&filters={Uri.EscapeDataString(filters.ToJsonString())}",
            request.Version,
            request.Aborted
        );
        if (found is not { RootElement.ValueKind: JsonValueKind.Array })
        {
            // Forward the request so that the client gets the engine's error.
            await engine.ForwardAsync(request);
            return;
        }

        IEnumerable<JsonElement> containers = found.RootElement.EnumerateArray().Where(c => IsTask(c) == isTask);
        await request.WriteAsync<List<JsonElement>>([.. limit > 0 ? containers.Take(limit) : containers]);
    }

    private static bool IsTask(JsonElement container) =>
        container.TryGetProperty("Labels", out JsonElement labels)
        && labels.ValueKind == JsonValueKind.Object
        && labels.TryGetProperty(TaskLabel, out _);
}
