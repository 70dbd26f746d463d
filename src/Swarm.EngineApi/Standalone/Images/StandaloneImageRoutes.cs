// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Containers;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Images;

/// <summary>The routes of images. All engines pull an image. Images that are built or loaded are on the first engine.</summary>
internal static class StandaloneImageRoutes
{
    private const string Start = "/images/";

    public static void Map(RouteGroup routes)
    {
        routes.Get(Start + "json", ListAsync);
        routes.Get(Start + "search", static request => ForwardToFirstAsync(request, Start + "search"));
        routes.Get(Start + "get", SaveAsync);
        routes.Post(Start + "create", static request => request.Query("fromImage").Length > 0
            ? ImagePull.PullAsync(request)
            : ForwardToFirstAsync(request, Start + "create"));
        routes.Post(Start + "load", static request => ForwardToFirstAsync(request, Start + "load"));
        routes.Post(Start + "prune", static request => StandaloneContainerRoutes.PruneAsync(request, Start + "prune"));
        routes.Get(Start + StandaloneRequests.AnyPath, ForwardAsync);
        routes.Post(
            Start + StandaloneRequests.AnyPath,
            static request => request.SplitPath().Action == "tag" ? TagAsync(request) : ForwardAsync(request));
        routes.Delete(Start + StandaloneRequests.AnyPath, RemoveAsync);
    }

    /// <summary>Forwards a request that any engine can handle.</summary>
    public static Task ForwardToFirstAsync(EngineRequest request, string path) => request.Cluster().First.ForwardAsync(request, path);

    private static async Task ListAsync(EngineRequest request)
    {
        IReadOnlyList<EngineResult> lists = await request.Cluster().GetAllAsync(request, Start + "json");
        await request.WriteJsonAsync(ImageList.Merge(lists.Select(static l => l.Json)));
    }

    private static async Task ForwardAsync(EngineRequest request)
    {
        (string image, string action) = request.SplitPath();
        string path = $"{Start}{EngineCall.Escape(image)}/json";
        EngineMember member = await request.Cluster().FindFirstAsync(request, path) ?? throw Missing(image);
        await member.ForwardAsync(request, $"{Start}{image}/{action}");
    }

    // One engine must have all images.
    private static async Task SaveAsync(EngineRequest request)
    {
        string[] images = [.. request.Http.Request.Query["names"].OfType<string>()];
        IEnumerable<EngineMember> owners = request.Cluster().GetReady();
        foreach (string image in images)
        {
            EngineMember[] some = [.. (await FindOwnersAsync(request, image)).Select(static o => o.Member)];
            owners = owners.Intersect(some).ToArray();
            if (!owners.Any())
            {
                throw some.Length == 0 ? Missing(image) : EngineApiException.BadRequest(
                    $"no Docker Engine has all of these images: {string.Join(", ", images)}. Save them one after the other.");
            }
        }

        await owners.First().ForwardAsync(request, Start + "get");
    }

    private static async Task TagAsync(EngineRequest request)
    {
        string image = request.SplitPath().Reference;
        string path = $"{Start}{EngineCall.Escape(image)}/tag{request.Http.Request.QueryString}";
        EngineReply[] replies = await SendToOwnersAsync(request, image, new EngineCall(HttpMethod.Post, path));
        await (Array.Find(replies, static r => !r.IsSuccess) ?? replies[0]).SendToAsync(request);
    }

    private static async Task RemoveAsync(EngineRequest request)
    {
        string image = request.GetReference();
        string path = $"{Start}{EngineCall.Escape(image)}{request.Http.Request.QueryString}";
        EngineReply[] replies = await SendToOwnersAsync(request, image, new EngineCall(HttpMethod.Delete, path));
        if (Array.Find(replies, static r => !r.IsSuccess) is { } error)
        {
            await error.SendToAsync(request);
            return;
        }

        // Each engine reports the same names and layers.
        IEnumerable<JsonNode?> removed = replies.SelectMany(static r => r.GetResult().AsItems());
        await request.WriteJsonAsync(removed.DistinctBy(static item => item is null ? "" : JsonFields.WriteText(item)).ToJson());
    }

    private static async Task<EngineReply[]> SendToOwnersAsync(EngineRequest request, string image, EngineCall call)
    {
        IReadOnlyList<EngineResult> owners = await FindOwnersAsync(request, image);
        return owners.Count == 0 ? throw Missing(image) : await Task.WhenAll(owners.Select(
            owner => owner.Member.Client.SendAsync(call with { Version = request.Version }, Timeout.InfiniteTimeSpan, request.Aborted)));
    }

    private static Task<IReadOnlyList<EngineResult>> FindOwnersAsync(EngineRequest request, string image) =>
        request.Cluster().FindAllAsync(request, $"{Start}{EngineCall.Escape(image)}/json");

    private static EngineApiException Missing(string image) => new(StatusCodes.Status404NotFound, $"No such image: {image}");
}
