// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using Swarm.Hosting;

namespace Swarm.EngineApi.Networks;

/// <summary>
/// Routes that connect standalone containers to cluster networks. The engine knows a cluster network only by its local backing network, so
/// references are rewritten before the request is forwarded.
/// </summary>
internal sealed class ConnectionRoutes(ClusterAccess cluster, INodeEngine engine, ContainerSockets sockets, TimeProvider time)
{
    // The node creates backing networks asynchronously, so wait briefly for a new one to appear.
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(100);

    public static void Map(RouteGroup<ConnectionRoutes> routes)
    {
        routes.Post("/containers/create", static (r, request) => r.CreateAsync(request));
        routes.Post("/networks/{id}/connect", static (r, request) => r.ConnectAsync(request));
        routes.Post("/networks/{id}/disconnect", static (r, request) => r.DisconnectAsync(request));
    }

    private async Task CreateAsync(EngineRequest request)
    {
        JsonObject? body = await request.TryReadObjectAsync();
        JsonNode? host = body.Get("HostConfig");
        if (sockets.Redirect(host))
        {
            request.SetBody(body!);
        }

        string mode = host.GetText("NetworkMode");
        var endpoints = body.Get("NetworkingConfig").Get("EndpointsConfig") as JsonObject;
        string[] networks = [.. endpoints?.Select(static e => e.Key) ?? [], mode];
        foreach (string network in networks.Distinct(StringComparer.Ordinal))
        {
            if (await FindAsync(request, network, isNew: true) is not { } name || name == network)
            {
                continue;
            }

            if (network == mode)
            {
                host!["NetworkMode"] = name;
            }

            if (endpoints is not null && endpoints.TryGetPropertyValue(network, out JsonNode? endpoint))
            {
                endpoints.Remove(network);
                endpoints[name] = endpoint;
            }

            request.SetBody(body!);
        }

        await engine.ForwardAsync(request);
    }

    private async Task ConnectAsync(EngineRequest request)
    {
        string? name = await FindAsync(request, request.Path("id"), isNew: true);
        if (
            name is not null
            && (await request.TryReadObjectAsync())?["Container"] is JsonValue value
            && value.TryGetValue(out string? container)
        )
        {
            // Disconnect a stopped container first if it is already attached. The engine would ignore the new aliases and addresses,
            // whereas Docker replaces them on cluster networks.
            using JsonDocument? found = await engine.GetAsync($"/containers/{Uri.EscapeDataString(container)}/json", request.Aborted);
            if (
                found is not null
                && JsonObject.Create(found.RootElement) is { } state
                && (bool?)state["State"]?["Running"] == false
                && state["NetworkSettings"]?["Networks"]?[name] is not null
            )
            {
                string parameters = new JsonObject { ["Container"] = container }.ToJsonString();
                using JsonDocument? disconnected = await engine.PostAsync(
                    $"/networks/{Uri.EscapeDataString(name)}/disconnect",
                    parameters,
                    request.Aborted
                );
            }
        }

        await ForwardAsync(request, name);
    }

    private async Task DisconnectAsync(EngineRequest request) =>
        await ForwardAsync(request, await FindAsync(request, request.Path("id"), isNew: false));

    private Task ForwardAsync(EngineRequest request, string? name)
    {
        if (name is not null)
        {
            string path = request.Http.Request.Path.Value!;
            request.Http.Request.Path =
                $"{path[..path.IndexOf("/networks/", StringComparison.Ordinal)]}/networks/{name}{path[path.LastIndexOf('/')..]}";
        }

        return engine.ForwardAsync(request);
    }

    // Finds the name of the engine network that backs a cluster network, or returns null for any other network.
    private async Task<string?> FindAsync(EngineRequest request, string reference, bool isNew)
    {
        if (
            reference is "" or "default" or "none" or NetworkObjects.Host or NetworkObjects.Bridge
            || reference.Contains(':', StringComparison.Ordinal)
        )
        {
            return null;
        }

        Network? network = await cluster.TryReadAsync(request) is { } state
            ? ClusterObjects.TryFind<Network>(state, "network", reference)
            : null;
        long start = time.GetTimestamp();
        while (true)
        {
            IReadOnlyList<JsonElement> networks = await engine.ListNetworksAsync("", request.Aborted);
            if (
                networks.Any(n => EngineNetworkReader.GetText(n, "Name") == reference && EngineNetworkReader.GetClusterNetworkId(n) is null)
            )
            {
                return null;
            }

            if (network is null && FindLatest(networks, reference, isNew) is { } latest)
            {
                return latest;
            }

            if (isNew && network is { Spec.Attachable: false })
            {
                throw EngineApiException.Forbidden(
                    $"Could not attach to network {reference}: rpc error: code = PermissionDenied desc = network {reference} not manually attachable"
                );
            }

            // A worker has no cluster state and can only search its engine's networks.
            string? name = networks
                .Where(n =>
                    EngineNetworkReader.GetClusterNetworkId(n) is { } id
                    && (network is null ? id.StartsWith(reference, StringComparison.Ordinal) : id == network.Id)
                )
                .Select(static n => EngineNetworkReader.GetText(n, "Name"))
                .OrderByDescending(n => network is not null && n == ObjectNaming.GetName(network))
                .FirstOrDefault();
            if (name is not null)
            {
                return name;
            }

            // A worker can't distinguish a newly created network from a nonexistent one.
            bool canAppear = network is { Spec.Attachable: true }
                ? !network.IsNodeLocal()
                : isNew
                    && cluster.Node.Status.State == SwarmNodeState.Worker
                    && !networks.Any(n => EngineNetworkReader.GetText(n, "Id").StartsWith(reference, StringComparison.Ordinal));
            if (!canAppear || networks.Count == 0 || time.GetElapsedTime(start) >= MaxWait)
            {
                return null;
            }

            await Task.Delay(CheckInterval, time, request.Aborted);
        }
    }

    // While containers still use a removed cluster network, its replacement exists in the engine as NAME-DRIVER.
    private static string? FindLatest(IReadOnlyList<JsonElement> networks, string name, bool isNew)
    {
        JsonElement[] own = [.. networks.Where(static n => EngineNetworkReader.GetClusterNetworkId(n) is not null)];
        JsonElement[] named = Array.FindAll(own, n => EngineNetworkReader.GetText(n, "Name") == name);
        return named is not [var first, ..]
            ? null
            : own.Where(n =>
                    isNew
                    && EngineNetworkReader.GetText(n, "Name") == $"{name}-{EngineNetworkReader.GetText(n, "Driver")}"
                    && EngineNetworkReader.GetClusterNetworkId(n) != EngineNetworkReader.GetClusterNetworkId(first)
                    && GetCreation(n) > GetCreation(first)
                )
                .Select(static n => EngineNetworkReader.GetText(n, "Name"))
                .FirstOrDefault(name);
    }

    private static DateTimeOffset GetCreation(JsonElement network) =>
        network.TryGetProperty("Created", out JsonElement created) && created.TryGetDateTimeOffset(out DateTimeOffset value)
            ? value
            : default;
}
