// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Containers;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Objects;

/// <summary>Handles the network routes. A network connects only containers on the same engine.</summary>
internal sealed class StandaloneNetworkRoutes(StandaloneCluster cluster, ObjectCreation creation)
{
    /// <summary>The path prefix for networks.</summary>
    public const string Start = "/networks/";

    public static void Map(RouteGroup<StandaloneNetworkRoutes> routes)
    {
        routes.Get("/networks", static (r, request) => r.ListAsync(request));
        routes.Post(Start + "create", static (r, request) => r.CreateAsync(request));
        routes.Get(Start + StandaloneRequests.AnyPath, static (r, request) => r.InspectAsync(request));
        routes.Post(Start + StandaloneRequests.AnyPath, static (r, request) => r.ConnectAsync(request));
        routes.Delete(Start + StandaloneRequests.AnyPath, static (r, request) => r.RemoveAsync(request));
    }

    private async Task ListAsync(EngineRequest request)
    {
        IReadOnlyList<EngineResult> lists = await cluster.GetAllAsync(request, "/networks");
        await request.WriteJsonAsync(ObjectList.Merge(lists.Select(static l => (l.Engine, l.Json.AsItems()))));
    }

    private async Task CreateAsync(EngineRequest request)
    {
        JsonObject body = await request.ReadObjectAsync();
        string name = body.GetText("Name");
        if ((await cluster.FindObjectsAsync(request, Start, name)).Any(n => n.Json.GetText("Name") == name))
        {
            throw EngineApiException.Conflict($"network with name {name} already exists");
        }

        await creation.CreateAsync(request, Start, body, driverType: "");
    }

    // Networks such as "bridge" exist on several engines. Use the first unless the reference names an engine.
    private async Task InspectAsync(EngineRequest request)
    {
        string reference = request.GetReference();
        IReadOnlyList<EngineResult> found = await cluster.FindObjectsAsync(request, Start, reference);
        if (found.Count == 0)
        {
            throw Missing(reference);
        }

        await found[0].Member.ForwardAsync(request, Start + found[0].Json.GetText("Id"));
    }

    // The request goes to the container's engine.
    private async Task ConnectAsync(EngineRequest request)
    {
        (string reference, string action) = request.SplitPath();
        JsonObject body = await request.ReadObjectAsync();
        (FoundContainer found, EngineMember member) = await cluster.FindContainerAsync(request, body.GetText("Container"));
        body["Container"] = found.Container.Id;
        string name = StandaloneRequests.SplitReference(reference).Name;
        EngineReply reply = await member.SendAsync(request, HttpMethod.Post, $"{Start}{EngineCall.Escape(name)}/{action}", body);
        if (reply.IsNotFound && await cluster.FindObjectsAsync(request, Start, reference) is [var other, ..] && other.Member != member)
        {
            throw EngineApiException.BadRequest(
                $"network {name} is on {other.Engine.Name}, but container {found.FullName} is on another engine. "
                    + "A network can only connect containers on the same engine."
            );
        }

        await reply.SendToAsync(request);
    }

    private async Task RemoveAsync(EngineRequest request)
    {
        string reference = request.GetReference();
        EngineResult network = await cluster.FindObjectAsync(request, Start, reference, Missing(reference));
        await network.Member.ForwardAsync(request, Start + network.Json.GetText("Id"));
    }

    private static EngineApiException Missing(string reference) => EngineApiException.NotFound("network", reference);
}
