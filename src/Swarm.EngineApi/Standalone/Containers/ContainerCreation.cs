// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Engines;
using Swarm.EngineApi.Standalone.Images;

namespace Swarm.EngineApi.Standalone.Containers;

/// <summary>Creates containers by selecting an engine and forwarding the request to it.</summary>
internal static class ContainerCreation
{
    /// <summary>Handles <c>POST /containers/create</c>.</summary>
    public static async Task CreateAsync(StandaloneCluster cluster, EngineRequest request)
    {
        var body = new CreateBody(await request.ReadObjectAsync());
        (string engine, string name) = StandaloneRequests.SplitReference(request.Query("name").TrimStart('/'));
        List<EngineCondition> conditions = await cluster.FindConditionsAsync(request, body, engine);
        using NameReservation nameReservation = await cluster.ReserveNameAsync(name, request.Aborted);
        ClusterTask task = ContainerTasks.Create(IIdGenerator.Default.NewId(), body.Json, body.Json["HostConfig"]);
        AddPlatform(task, request.Query("platform"));
        (string address, IReadOnlyList<GenericResource> reservations) = cluster.Use(state =>
            state.Place(task, conditions, cluster.Time.GetUtcNow())
        );
        EngineMember member = cluster.GetMember(address);
        try
        {
            ContainerReservations.Write(body.Json, reservations);
            EngineReply reply = await SendAsync(request, member, body, name);
            if (reply.IsNotFound && await ImageCopy.TryCopyAsync(cluster, request, body.Json.GetText("Image"), member))
            {
                reply = await SendAsync(request, member, body, name);
            }

            if (reply.IsSuccess)
            {
                await AddAsync(cluster, request, member, JsonFields.Parse(reply.Body.Span).GetText("Id"));
            }

            await reply.SendToAsync(request);
        }
        finally
        {
            cluster.Change(state => state.ReleaseResources(task.Id));
        }
    }

    // Accepts values such as linux/arm64/v8, linux or arm64.
    private static void AddPlatform(ClusterTask task, string text)
    {
        if (text.Length == 0)
        {
            return;
        }

        string[] parts = text.Split('/');
        Platform platform = parts switch
        {
            ["linux" or "windows"] => new Platform { Os = parts[0] },
            [var architecture] => new Platform { Architecture = architecture },
            _ => new Platform { Os = parts[0], Architecture = parts[1] },
        };
        task.Spec.Placement = new Placement { Platforms = { platform } };
    }

    private static Task<EngineReply> SendAsync(EngineRequest request, EngineMember member, CreateBody body, string name)
    {
        IEnumerable<KeyValuePair<string, string?>> query = request
            .Http.Request.Query.Where(static item => item.Key != "name")
            .Select(static item => KeyValuePair.Create(item.Key, (string?)item.Value.ToString()));
        query = name.Length > 0 ? query.Append(KeyValuePair.Create("name", (string?)name)) : query;
        return member.SendAsync(request, HttpMethod.Post, "/containers/create" + QueryString.Create(query), body.Json);
    }

    // Record the container before responding, so that the client can use it immediately, even by name.
    private static async Task AddAsync(StandaloneCluster cluster, EngineRequest request, EngineMember member, string id)
    {
        ContainerRecord? created = await member.TryRefreshAsync(id, request.Aborted);
        if (created is null || cluster.Use(state => state.Containers.Count(c => c.Container.Name == created.Name)) == 1)
        {
            return;
        }

        // The engine generated a name that is already in use on another engine.
        var rename = new EngineCall(HttpMethod.Post, $"/containers/{id}/rename?name={Uri.EscapeDataString($"{created.Name}_{id[..6]}")}");
        try
        {
            await member.Client.SendAsync(rename, Timeout.InfiniteTimeSpan, request.Aborted);
        }
        catch (EngineApiException)
        {
            // The rename is best effort. The container was created, so the client still gets its ID.
        }

        await member.TryRefreshAsync(id, request.Aborted);
    }
}
