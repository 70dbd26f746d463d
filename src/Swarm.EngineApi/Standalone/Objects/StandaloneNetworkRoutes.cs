// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Containers;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Objects;

/// <summary>The routes of networks. A network connects containers of one engine.</summary>
internal static class StandaloneNetworkRoutes
{
    /// <summary>The start of the path of a network.</summary>
    public const string Start = "/networks/";

    public static void Map(RouteGroup routes)
    {
        routes.Get("/networks", ListAsync);
        routes.Post(Start + "create", CreateAsync);
        routes.Post(Start + "prune", static request => StandaloneContainerRoutes.PruneAsync(request, Start + "prune"));
        routes.Get(Start + StandaloneRequests.AnyPath, InspectAsync);
        routes.Post(Start + StandaloneRequests.AnyPath, ConnectAsync);
        routes.Delete(Start + StandaloneRequests.AnyPath, RemoveAsync);
    }

    private static async Task ListAsync(EngineRequest request)
    {
        IReadOnlyList<EngineResult> lists = await request.Cluster().GetAllAsync(request, "/networks");
        await request.WriteJsonAsync(ObjectList.Merge(lists.Select(static l => (l.Engine, l.Json.AsItems()))));
    }

    private static async Task CreateAsync(EngineRequest request)
    {
        JsonObject body = await request.ReadObjectAsync();
        string name = body.GetText("Name");
        if ((await request.FindObjectsAsync(Start, name)).Any(n => n.Json.GetText("Name") == name))
        {
            throw EngineApiException.Conflict($"network with name {name} already exists");
        }

        await request.Get<ObjectCreation>().CreateAsync(request, Start, body, driverType: "");
    }

    // Several engines have networks such as "bridge". Without the name of an engine, the first one responds.
    private static async Task InspectAsync(EngineRequest request)
    {
        string reference = request.GetReference();
        IReadOnlyList<EngineResult> found = await request.FindObjectsAsync(Start, reference);
        if (found.Count == 0)
        {
            throw Missing(reference);
        }

        await found[0].Member.ForwardAsync(request, Start + found[0].Json.GetText("Id"));
    }

    // The container selects the engine.
    private static async Task ConnectAsync(EngineRequest request)
    {
        (string reference, string action) = request.SplitPath();
        JsonObject body = await request.ReadObjectAsync();
        (FoundContainer found, EngineMember member) = await request.FindContainerAsync(body.GetText("Container"));
        body["Container"] = found.Container.Id;
        string name = StandaloneRequests.SplitReference(reference).Name;
        var call = new EngineCall(HttpMethod.Post, $"{Start}{EngineCall.Escape(name)}/{action}")
        {
            Content = EngineCall.CreateJson(body),
            Version = request.Version,
        };
        EngineReply reply = await member.Client.SendAsync(call, Timeout.InfiniteTimeSpan, request.Aborted);
        if (reply.IsNotFound && await request.FindObjectsAsync(Start, reference) is [var other, ..] && other.Member != member)
        {
            throw EngineApiException.BadRequest(
                $"the network {name} is on {other.Engine.Name}, but the container {found.FullName} is on another engine. "
                    + "A network connects only containers of its engine.");
        }

        await reply.SendToAsync(request);
    }

    private static async Task RemoveAsync(EngineRequest request)
    {
        string reference = request.GetReference();
        EngineResult network = await request.FindObjectAsync(Start, reference, Missing(reference));
        await network.Member.ForwardAsync(request, Start + network.Json.GetText("Id"));
    }

    private static EngineApiException Missing(string reference) => EngineApiException.NotFound("network", reference);
}
