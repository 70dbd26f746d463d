// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Standalone.Images;

/// <summary>Merges the images of all engines into one list. An image that several engines have is listed once.</summary>
internal static class ImageList
{
    /// <summary>Merges lists. The newest images are first.</summary>
    /// <param name="lists">The responses of the engines.</param>
    public static JsonArray Merge(IEnumerable<JsonNode> lists)
    {
        var images = new Dictionary<string, JsonObject>(StringComparer.Ordinal);
        foreach (JsonObject image in lists.SelectMany(static list => list.AsItems()).OfType<JsonObject>())
        {
            string id = image.GetText("Id");
            if (images.TryGetValue(id, out JsonObject? known))
            {
                AddItems(known, image, "RepoTags");
                AddItems(known, image, "RepoDigests");
                AddContainers(known, image);
            }
            else
            {
                images.Add(id, image);
            }
        }

        return images.Values.OrderByDescending(static i => i.GetNumber("Created")).ToJson();
    }

    private static void AddItems(JsonObject known, JsonObject image, string field)
    {
        string[] names = [.. known.GetItems(field).Concat(image.GetItems(field)).Select(static n => n.AsText()).Distinct()];

        // An image without names has null on some engines, and an empty list on others.
        if (names.Length > 0)
        {
            known[field] = new JsonArray([.. names.Select(static n => (JsonNode?)n)]);
        }
    }

    // The number is -1 if the engine did not count them.
    private static void AddContainers(JsonObject known, JsonObject image)
    {
        long containers = image.GetNumber("Containers");
        if (containers > 0)
        {
            known["Containers"] = Math.Max(0, known.GetNumber("Containers")) + containers;
        }
    }
}
