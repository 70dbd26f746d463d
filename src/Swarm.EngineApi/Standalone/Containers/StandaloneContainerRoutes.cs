// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Engines;
using Swarm.EngineApi.Standalone.Systems;

namespace Swarm.EngineApi.Standalone.Containers;

/// <summary>The routes of containers. Most requests go to the engine of their container.</summary>
internal static class StandaloneContainerRoutes
{
    private const string Start = "/containers/";

    public static void Map(RouteGroup routes)
    {
        routes.Get(Start + "json", ListAsync);
        routes.Post(Start + "create", ContainerCreation.CreateAsync);
        routes.Post(Start + "prune", static request => PruneAsync(request, Start + "prune"));
        routes.Head(Start + StandaloneRequests.AnyPath, ForwardAsync);
        routes.Get(Start + StandaloneRequests.AnyPath, ForwardOrChangeAsync);
        routes.Post(Start + StandaloneRequests.AnyPath, ForwardOrChangeAsync);
        routes.Put(Start + StandaloneRequests.AnyPath, ForwardAsync);
        routes.Delete(Start + StandaloneRequests.AnyPath, RemoveAsync);
        routes.Post("/commit", CommitAsync);
        routes.Get("/exec/{id}/{action}", ForwardExecAsync);
        routes.Post("/exec/{id}/{action}", ForwardExecAsync);
    }

    /// <summary>Removes unused objects of all engines.</summary>
    public static async Task PruneAsync(EngineRequest request, string path)
    {
        StandaloneCluster cluster = request.Cluster();
        var call = new EngineCall(HttpMethod.Post, path + request.Http.Request.QueryString);
        IReadOnlyList<EngineResult> results = await StandaloneCluster.SendAllAsync(request, cluster.GetReady(), call, Timeout.InfiniteTimeSpan);
        await request.WriteJsonAsync(ClusterUsage.Merge(results.Select(static r => (r.Engine, r.Json))));
    }

    private static async Task ListAsync(EngineRequest request)
    {
        StandaloneCluster cluster = request.Cluster();
        IReadOnlyList<EngineResult> results = await cluster.GetAllAsync(request, Start + "json");
        _ = int.TryParse(request.Query("limit"), NumberStyles.None, CultureInfo.InvariantCulture, out int limit);
        Filters filters = Filters.Parse(request.Query("filters"));
        FoundContainer[] gone = request.Flag("all") || limit > 0
            ? [.. cluster.Use(static state => state.Containers.ToArray()).Where(c => !c.IsReady && ContainerList.Matches(c, filters))]
            : [];
        string client = request.Http.Request.Headers[HeaderNames.UserAgent].ToString();
        await request.WriteJsonAsync(ContainerList.Merge(results.Select(static r => (r.Engine, r.Json)), gone, limit, client));
    }

    private static Task ForwardOrChangeAsync(EngineRequest request) => request.SplitPath().Action switch
    {
        "json" => InspectAsync(request),
        "rename" => RenameAsync(request),
        _ => ForwardAsync(request),
    };

    private static async Task ForwardAsync(EngineRequest request)
    {
        (string reference, string action) = request.SplitPath();
        (FoundContainer found, EngineMember member) = await request.FindContainerAsync(reference);
        await member.ForwardAsync(request, $"{Start}{found.Container.Id}/{action}");
    }

    // The description also contains the engine.
    private static async Task InspectAsync(EngineRequest request)
    {
        (FoundContainer found, EngineMember member) = await request.FindContainerAsync(request.SplitPath().Reference);
        EngineReply reply = await SendAsync(
            request, member, HttpMethod.Get, $"{found.Container.Id}/json{request.Http.Request.QueryString}");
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

    private static async Task RenameAsync(EngineRequest request)
    {
        (FoundContainer found, EngineMember member) = await request.FindContainerAsync(request.SplitPath().Reference);
        string name = request.Query("name").TrimStart('/');
        using NameReservation reservation = await request.ReserveNameAsync(name);
        EngineReply reply = await SendAsync(
            request, member, HttpMethod.Post, $"{found.Container.Id}/rename?name={Uri.EscapeDataString(name)}");
        if (reply.IsSuccess)
        {
            await member.TryRefreshAsync(found.Container.Id, request.Aborted);
        }

        await reply.SendToAsync(request);
    }

    // The name is free before the client gets the response.
    private static async Task RemoveAsync(EngineRequest request)
    {
        (FoundContainer found, EngineMember member) = await request.FindContainerAsync(request.GetReference());
        EngineReply reply = await SendAsync(
            request, member, HttpMethod.Delete, $"{found.Container.Id}{request.Http.Request.QueryString}");
        if (reply.IsSuccess || reply.IsNotFound)
        {
            request.Cluster().Change(state => state.RemoveContainer(found.Engine.Id, found.Container.Id));
        }

        await reply.SendToAsync(request);
    }

    private static async Task CommitAsync(EngineRequest request)
    {
        (FoundContainer found, EngineMember member) = await request.FindContainerAsync(request.Query("container"));
        request.Http.Request.QueryString = QueryString.Create(request.Http.Request.Query
            .SelectMany(static item => item.Value.Select(value => KeyValuePair.Create(item.Key, value)))
            .Select(item => item.Key == "container" ? KeyValuePair.Create(item.Key, (string?)found.Container.Id) : item));
        await member.ForwardAsync(request, "/commit");
    }

    private static async Task ForwardExecAsync(EngineRequest request)
    {
        string path = $"/exec/{EngineCall.Escape(request.Path("id"))}";
        EngineMember member = await request.Cluster().FindFirstAsync(request, path + "/json")
            ?? throw EngineApiException.NotFound($"No such exec instance: {request.Path("id")}");
        await member.ForwardAsync(request, $"{path}/{request.Path("action")}");
    }

    private static Task<EngineReply> SendAsync(EngineRequest request, EngineMember member, HttpMethod method, string path) =>
        member.Client.SendAsync(
            new EngineCall(method, Start + path) { Version = request.Version }, Timeout.InfiniteTimeSpan, request.Aborted);
}
