// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Images;

/// <summary>Handles the image routes. Pulls go to all engines; builds and loads go to the first engine.</summary>
internal sealed class StandaloneImageRoutes(StandaloneCluster cluster)
{
    private const string Start = "/images/";

    public static void Map(RouteGroup<StandaloneImageRoutes> routes)
    {
        routes.Get(Start + "json", static (r, request) => r.ListAsync(request));
        routes.Get(Start + "search", static (r, request) => r.ForwardToFirstAsync(request, "search"));
        routes.Get(Start + "get", static (r, request) => r.SaveAsync(request));
        routes.Post(Start + "create", static (r, request) => r.CreateAsync(request));
        routes.Post(Start + "load", static (r, request) => r.ForwardToFirstAsync(request, "load"));
        routes.Get(Start + StandaloneRequests.AnyPath, static (r, request) => r.ForwardAsync(request));
        routes.Post(Start + StandaloneRequests.AnyPath, static (r, request) =>
            request.SplitPath().Action == "tag" ? r.TagAsync(request) : r.ForwardAsync(request)
        );
        routes.Delete(Start + StandaloneRequests.AnyPath, static (r, request) => r.RemoveAsync(request));
    }

    private Task ForwardToFirstAsync(EngineRequest request, string action) => cluster.First.ForwardAsync(request, Start + action);

    private Task CreateAsync(EngineRequest request) =>
        request.Query("fromImage").Length > 0 ? ImagePull.PullAsync(cluster, request) : ForwardToFirstAsync(request, "create");

    private async Task ListAsync(EngineRequest request)
    {
        IReadOnlyList<EngineResult> lists = await cluster.GetAllAsync(request, Start + "json");
        await request.WriteJsonAsync(ImageList.Merge(lists.Select(static l => l.Json)));
    }

    private async Task ForwardAsync(EngineRequest request)
    {
        (string image, string action) = request.SplitPath();
        string path = $"{Start}{EngineCall.Escape(image)}/json";
        EngineMember member = await cluster.FindFirstAsync(request, path) ?? throw Missing(image);
        await member.ForwardAsync(request, $"{Start}{image}/{action}");
    }

    // All requested images must be on the same engine.
    private async Task SaveAsync(EngineRequest request)
    {
        string[] images = [.. request.Http.Request.Query["names"].OfType<string>()];
        IEnumerable<EngineMember> owners = cluster.GetReady();
        foreach (string image in images)
        {
            EngineMember[] some = [.. (await FindOwnersAsync(request, image)).Select(static o => o.Member)];
            owners = owners.Intersect(some).ToArray();
            if (!owners.Any())
            {
                throw some.Length == 0
                    ? Missing(image)
                    : EngineApiException.BadRequest(
                        $"no Docker Engine has all of these images: {string.Join(", ", images)}. Save them separately."
                    );
            }
        }

        await owners.First().ForwardAsync(request, Start + "get");
    }

    private async Task TagAsync(EngineRequest request)
    {
        string image = request.SplitPath().Reference;
        string path = $"{Start}{EngineCall.Escape(image)}/tag{request.Http.Request.QueryString}";
        EngineReply[] replies = await SendToOwnersAsync(request, image, HttpMethod.Post, path);
        await (Array.Find(replies, static r => !r.IsSuccess) ?? replies[0]).SendToAsync(request);
    }

    private async Task RemoveAsync(EngineRequest request)
    {
        string image = request.GetReference();
        string path = $"{Start}{EngineCall.Escape(image)}{request.Http.Request.QueryString}";
        EngineReply[] replies = await SendToOwnersAsync(request, image, HttpMethod.Delete, path);
        if (Array.Find(replies, static r => !r.IsSuccess) is { } error)
        {
            await error.SendToAsync(request);
            return;
        }

        // Deduplicate, because every engine reports the same tags and layers.
        IEnumerable<JsonNode?> removed = replies.SelectMany(static r => r.GetResult().AsItems());
        await request.WriteJsonAsync(removed.DistinctBy(static item => item is null ? "" : JsonFields.WriteText(item)).ToJson());
    }

    private async Task<EngineReply[]> SendToOwnersAsync(EngineRequest request, string image, HttpMethod method, string path)
    {
        IReadOnlyList<EngineResult> owners = await FindOwnersAsync(request, image);
        return owners.Count == 0 ? throw Missing(image) : await Task.WhenAll(owners.Select(o => o.Member.SendAsync(request, method, path)));
    }

    private Task<IReadOnlyList<EngineResult>> FindOwnersAsync(EngineRequest request, string image) =>
        cluster.FindAllAsync(request, $"{Start}{EngineCall.Escape(image)}/json");

    private static EngineApiException Missing(string image) => new(StatusCodes.Status404NotFound, $"No such image: {image}");
}

/// <summary>Merges the image lists from all engines, removing duplicates.</summary>
internal static class ImageList
{
    /// <summary>Merges image lists, newest first.</summary>
    /// <param name="lists">The response from each engine.</param>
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

        // For untagged images, some engines report null and others an empty list.
        if (names.Length > 0)
        {
            known[field] = new JsonArray([.. names.Select(static n => (JsonNode?)n)]);
        }
    }

    // Engines report -1 when they haven't counted the containers.
    private static void AddContainers(JsonObject known, JsonObject image)
    {
        long containers = image.GetNumber("Containers");
        if (containers > 0)
        {
            known["Containers"] = Math.Max(0, known.GetNumber("Containers")) + containers;
        }
    }
}
