// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Objects;

/// <summary>Handles the volume routes. A volume lives on one engine, and containers that use it run there.</summary>
internal sealed class StandaloneVolumeRoutes(StandaloneCluster cluster, ObjectCreation creation)
{
    /// <summary>The path prefix for volumes.</summary>
    public const string Start = "/volumes/";

    public static void Map(RouteGroup<StandaloneVolumeRoutes> routes)
    {
        routes.Get("/volumes", static (r, request) => r.ListAsync(request));
        routes.Post(Start + "create", static (r, request) => r.CreateAsync(request));
        routes.Get(Start + StandaloneRequests.AnyPath, static (r, request) => r.ForwardAsync(request));
        routes.Put(Start + StandaloneRequests.AnyPath, static (r, request) => r.ForwardAsync(request));
        routes.Delete(Start + StandaloneRequests.AnyPath, static (r, request) => r.ForwardAsync(request));
    }

    private async Task ListAsync(EngineRequest request)
    {
        IReadOnlyList<EngineResult> lists = await cluster.GetAllAsync(request, "/volumes");
        await request.WriteJsonAsync(
            new JsonObject
            {
                ["Volumes"] = ObjectList.Merge(lists.Select(static l => (l.Engine, l.Json.GetItems("Volumes")))),
                ["Warnings"] = lists.SelectMany(static l => l.Json.GetItems("Warnings")).ToJson(),
            }
        );
    }

    // As with a single engine, creating a volume that already exists returns that volume.
    private async Task CreateAsync(EngineRequest request)
    {
        JsonObject body = await request.ReadObjectAsync();
        if (await cluster.FindObjectsAsync(request, Start, body.GetText("Name")) is [var existing, ..])
        {
            await request.WriteAsync(JsonFields.Write(existing.Json), EngineJson.ContentType, StatusCodes.Status201Created);
            return;
        }

        await creation.CreateAsync(request, Start, body, driverType: "Volume");
    }

    private async Task ForwardAsync(EngineRequest request)
    {
        string reference = request.GetReference();
        EngineResult volume = await cluster.FindObjectAsync(
            request,
            Start,
            reference,
            EngineApiException.NotFound($"get {reference}: no such volume")
        );
        await volume.Member.ForwardAsync(request, Start + volume.Json.GetText("Name"));
    }
}
