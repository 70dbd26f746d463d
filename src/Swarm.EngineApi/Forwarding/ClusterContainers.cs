// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Systems;

namespace Swarm.EngineApi.Forwarding;

/// <summary>
/// The route of containers that the engine cannot handle alone. It does not know which containers are tasks of the cluster.
/// </summary>
internal static class ClusterContainers
{
    private const string TaskFilter = "is-task";
    private const string TaskLabel = "com.docker.swarm.task.id";

    public static void Map(RouteGroup routes) => routes.Get("/containers/json", ListAsync);

    private static async Task ListAsync(EngineRequest request)
    {
        string text = request.Query("filters");
        if (!text.Contains(TaskFilter, StringComparison.Ordinal)
            || Filters.Parse(text).GetFlag(TaskFilter) is not { } isTask
            || JsonNode.Parse(text) is not JsonObject filters)
        {
            await request.Engine.ForwardAsync(request);
            return;
        }

        // A limit applies to the selected containers. It includes containers that have ended.
        _ = int.TryParse(request.Query("limit"), NumberStyles.None, CultureInfo.InvariantCulture, out int limit);
        filters.Remove(TaskFilter);
        string all = limit > 0 || request.Flag("all") ? "1" : "0";
        string size = request.Flag("size") ? "1" : "0";
        using JsonDocument? found = await DiskUsage.ReadEngineAsync(
            request, $"/containers/json?all={all}&size={size}&filters={Uri.EscapeDataString(filters.ToJsonString())}");
        if (found is not { RootElement.ValueKind: JsonValueKind.Array })
        {
            // The engine responds with the reason.
            await request.Engine.ForwardAsync(request);
            return;
        }

        IEnumerable<JsonElement> containers = found.RootElement.EnumerateArray().Where(c => IsTask(c) == isTask);
        await request.WriteAsync<List<JsonElement>>([.. limit > 0 ? containers.Take(limit) : containers]);
    }

    private static bool IsTask(JsonElement container) =>
        container.TryGetProperty("Labels", out JsonElement labels) && labels.ValueKind == JsonValueKind.Object
            && labels.TryGetProperty(TaskLabel, out _);
}
