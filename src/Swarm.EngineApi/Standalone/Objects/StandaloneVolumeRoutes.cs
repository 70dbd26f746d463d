// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Containers;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Objects;

/// <summary>The routes of volumes. A volume contains files on one engine, and its containers run there.</summary>
internal static class StandaloneVolumeRoutes
{
    /// <summary>The start of the path of a volume.</summary>
    public const string Start = "/volumes/";

    public static void Map(RouteGroup routes)
    {
        routes.Get("/volumes", ListAsync);
        routes.Post(Start + "create", CreateAsync);
        routes.Post(Start + "prune", static request => StandaloneContainerRoutes.PruneAsync(request, Start + "prune"));
        routes.Get(Start + StandaloneRequests.AnyPath, ForwardAsync);
        routes.Put(Start + StandaloneRequests.AnyPath, ForwardAsync);
        routes.Delete(Start + StandaloneRequests.AnyPath, ForwardAsync);
    }

    private static async Task ListAsync(EngineRequest request)
    {
        IReadOnlyList<EngineResult> lists = await request.Cluster().GetAllAsync(request, "/volumes");
        await request.WriteJsonAsync(new JsonObject
        {
            ["Volumes"] = ObjectList.Merge(lists.Select(static l => (l.Engine, l.Json.GetItems("Volumes")))),
            ["Warnings"] = lists.SelectMany(static l => l.Json.GetItems("Warnings")).ToJson(),
        });
    }

    // As on one engine, a second request for the same name returns the existing volume.
    private static async Task CreateAsync(EngineRequest request)
    {
        JsonObject body = await request.ReadObjectAsync();
        if (await request.FindObjectsAsync(Start, body.GetText("Name")) is [var existing, ..])
        {
            await request.WriteAsync(JsonFields.Write(existing.Json), EngineJson.ContentType, StatusCodes.Status201Created);
            return;
        }

        await request.Get<ObjectCreation>().CreateAsync(request, Start, body, driverType: "Volume");
    }

    private static async Task ForwardAsync(EngineRequest request)
    {
        string reference = request.GetReference();
        EngineResult volume = await request.FindObjectAsync(
            Start, reference, EngineApiException.NotFound($"get {reference}: no such volume"));
        await volume.Member.ForwardAsync(request, Start + volume.Json.GetText("Name"));
    }
}
