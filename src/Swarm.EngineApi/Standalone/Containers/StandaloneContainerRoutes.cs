// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Containers;

/// <summary>Handles the container routes. Most requests are forwarded to the container's engine.</summary>
internal sealed class StandaloneContainerRoutes(StandaloneCluster cluster)
{
    private const string Start = "/containers/";

    public static void Map(RouteGroup<StandaloneContainerRoutes> routes)
    {
        routes.Get(Start + "json", static (r, request) => r.ListAsync(request));
        routes.Post(Start + "create", static (r, request) => r.CreateAsync(request));
        routes.Head(Start + StandaloneRequests.AnyPath, static (r, request) => r.ForwardAsync(request));
        routes.Get(Start + StandaloneRequests.AnyPath, static (r, request) => r.ForwardOrChangeAsync(request));
        routes.Post(Start + StandaloneRequests.AnyPath, static (r, request) => r.ForwardOrChangeAsync(request));
        routes.Put(Start + StandaloneRequests.AnyPath, static (r, request) => r.ForwardAsync(request));
        routes.Delete(Start + StandaloneRequests.AnyPath, static (r, request) => r.RemoveAsync(request));
        routes.Post("/commit", static (r, request) => r.CommitAsync(request));
        routes.Get("/exec/{id}/{action}", static (r, request) => r.ForwardExecAsync(request));
        routes.Post("/exec/{id}/{action}", static (r, request) => r.ForwardExecAsync(request));
    }

    private Task CreateAsync(EngineRequest request) => ContainerCreation.CreateAsync(cluster, request);

    private async Task ListAsync(EngineRequest request)
    {
        IReadOnlyList<EngineResult> results = await cluster.GetAllAsync(request, Start + "json");
        _ = int.TryParse(request.Query("limit"), NumberStyles.None, CultureInfo.InvariantCulture, out int limit);
        Filters filters = Filters.Parse(request.Query("filters"));
        FoundContainer[] gone =
            request.Flag("all") || limit > 0
                ? [.. cluster.Use(static state => state.Containers.ToArray()).Where(c => !c.IsReady && ContainerList.Matches(c, filters))]
                : [];
        string client = request.Http.Request.Headers[HeaderNames.UserAgent].ToString();
        await request.WriteJsonAsync(ContainerList.Merge(results.Select(static r => (r.Engine, r.Json)), gone, limit, client));
    }

    private Task ForwardOrChangeAsync(EngineRequest request) =>
        request.SplitPath().Action switch
        {
            "json" => InspectAsync(request),
            "rename" => RenameAsync(request),
            _ => ForwardAsync(request),
        };

    private async Task ForwardAsync(EngineRequest request)
    {
        (string reference, string action) = request.SplitPath();
        (FoundContainer found, EngineMember member) = await cluster.FindContainerAsync(request, reference);
        await member.ForwardAsync(request, $"{Start}{found.Container.Id}/{action}");
    }

    // Adds the engine's details to the response.
    private async Task InspectAsync(EngineRequest request)
    {
        (FoundContainer found, EngineMember member) = await cluster.FindContainerAsync(request, request.SplitPath().Reference);
        EngineReply reply = await member.SendAsync(
            request,
            HttpMethod.Get,
            $"{Start}{found.Container.Id}/json{request.Http.Request.QueryString}"
        );
        JsonNode container = reply.GetResult();
        PublishedPorts.Change(container, found.Engine.IpAddress);
        container["Node"] = new JsonObject
        {
            ["ID"] = found.Engine.Id,
            ["IP"] = found.Engine.IpAddress,
            ["Addr"] = found.Address,
            ["Name"] = found.Engine.Name,
            ["Cpus"] = found.Engine.Description.Resources.NanoCpus / 1_000_000_000,
            ["Memory"] = found.Engine.Description.Resources.MemoryBytes,
            ["Labels"] = JsonFields.CreateLabels(found.Engine.Description.Engine.Labels),
        };
        await request.WriteJsonAsync(container);
    }

    private async Task RenameAsync(EngineRequest request)
    {
        (FoundContainer found, EngineMember member) = await cluster.FindContainerAsync(request, request.SplitPath().Reference);
        string name = request.Query("name").TrimStart('/');
        using NameReservation reservation = await cluster.ReserveNameAsync(name, request.Aborted);
        EngineReply reply = await member.SendAsync(
            request,
            HttpMethod.Post,
            $"{Start}{found.Container.Id}/rename?name={Uri.EscapeDataString(name)}"
        );
        if (reply.IsSuccess)
        {
            await member.TryRefreshAsync(found.Container.Id, request.Aborted);
        }

        await reply.SendToAsync(request);
    }

    // Frees the name before responding, so that the client can reuse it immediately.
    private async Task RemoveAsync(EngineRequest request)
    {
        (FoundContainer found, EngineMember member) = await cluster.FindContainerAsync(request, request.GetReference());
        EngineReply reply = await member.SendAsync(
            request,
            HttpMethod.Delete,
            $"{Start}{found.Container.Id}{request.Http.Request.QueryString}"
        );
        if (reply.IsSuccess || reply.IsNotFound)
        {
            cluster.Change(state => state.RemoveContainer(found.Engine.Id, found.Container.Id));
        }

        await reply.SendToAsync(request);
    }

    private async Task CommitAsync(EngineRequest request)
    {
        (FoundContainer found, EngineMember member) = await cluster.FindContainerAsync(request, request.Query("container"));
        request.Http.Request.QueryString = QueryString.Create(
            request
                .Http.Request.Query.SelectMany(static item => item.Value.Select(value => KeyValuePair.Create(item.Key, value)))
                .Select(item => item.Key == "container" ? KeyValuePair.Create(item.Key, (string?)found.Container.Id) : item)
        );
        await member.ForwardAsync(request, "/commit");
    }

    private async Task ForwardExecAsync(EngineRequest request)
    {
        string path = $"/exec/{EngineCall.Escape(request.Path("id"))}";
        EngineMember member = await cluster.FindFirstAsync(request, path + "/json")
            ?? throw EngineApiException.NotFound($"No such exec instance: {request.Path("id")}");
        await member.ForwardAsync(request, $"{path}/{request.Path("action")}");
    }
}
