// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Containers;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Systems;

/// <summary>Aggregates disk usage and prune results from multiple engines.</summary>
internal static class ClusterUsage
{
    /// <summary>Merges results by summing numbers and concatenating lists. Other fields are taken from the first engine.</summary>
    public static JsonObject Merge(IEnumerable<(EngineDetails Engine, JsonNode Result)> results)
    {
        JsonObject? all = null;
        foreach ((EngineDetails engine, JsonNode result) in results)
        {
            AddNames(result, engine);
            if (all is null)
            {
                all = (JsonObject)result.DeepClone();
                continue;
            }

            foreach ((string name, JsonNode? value) in (JsonObject)result)
            {
                all[name] = Add(all[name], value);
            }
        }

        return all ?? new JsonObject();
    }

    private static JsonNode? Add(JsonNode? left, JsonNode? right) =>
        (left, right) switch
        {
            (JsonArray or null, JsonArray or null) => left is null && right is null
                ? null
                : left.AsItems().Concat(right.AsItems()).ToJson(),
            (JsonObject first, JsonObject second) => AddFields(first, second),
            (JsonValue first, JsonValue second) when first.TryGetValue(out long number) && second.TryGetValue(out long more) => number
                + more,
            _ => left?.DeepClone(),
        };

    private static JsonObject AddFields(JsonObject first, JsonObject second) =>
        new(
            first
                .Select(static field => field.Key)
                .Union(second.Select(static field => field.Key))
                .Select(name => KeyValuePair.Create(name, Add(first[name], second[name])))
        );

    private static void AddNames(JsonNode result, EngineDetails engine)
    {
        foreach (JsonObject container in result.GetItems("Containers").OfType<JsonObject>())
        {
            container["Names"] = container
                .GetItems("Names")
                .Select(name => (JsonNode?)ContainerList.AddEngine(name.AsText(), engine))
                .ToJson();
        }
    }
}
