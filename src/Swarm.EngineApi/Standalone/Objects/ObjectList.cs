// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Objects;

/// <summary>Merges the network or volume lists from all engines.</summary>
internal static class ObjectList
{
    /// <summary>
    /// Merges lists, prefixing duplicate names with the engine name, as in <c>node-1/bridge</c>. Objects shared by all engines are listed
    /// once.
    /// </summary>
    public static JsonArray Merge(IEnumerable<(EngineDetails Engine, IEnumerable<JsonNode?> Items)> lists)
    {
        var shared = new HashSet<string>(StringComparer.Ordinal);
        (EngineDetails Engine, JsonObject Item)[] all =
        [
            .. lists
                .SelectMany(static list => list.Items.OfType<JsonObject>().Select(item => (list.Engine, Item: item)))
                .Where(o => !IsShared(o.Item) || shared.Add(o.Item.GetText("Name"))),
        ];
        foreach (var group in all.GroupBy(static o => o.Item.GetText("Name")).Where(static g => g.Count() > 1).ToArray())
        {
            foreach ((EngineDetails engine, JsonObject item) in group)
            {
                item["Name"] = $"{engine.Name}/{group.Key}";
            }
        }

        return all.Select(static o => o.Item).ToJson();
    }

    /// <summary>Determines whether an object is shared by all engines, such as a volume on network storage.</summary>
    public static bool IsShared(JsonNode item) => item.GetText("Scope") is "global" or "swarm";
}
