// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Mapping;
using Swarm.EngineApi.Messages;
using Swarm.EngineApi.Streams;
using Swarm.Orchestration;
using Swarm.Store;

namespace Swarm.EngineApi.Networks;

/// <summary>The routes of networks. A list contains the networks of the cluster and of the node's Docker Engine.</summary>
internal static class NetworkRoutes
{
    private const string Kind = "network";

    private static readonly ApiVersion FirstWithIpv4Option = new(1, 48);

    public static void Map(RouteGroup routes)
    {
        routes.Get("/networks", ListAsync);
        routes.Get("/networks/{id}", GetAsync);
        routes.Post("/networks/create", CreateAsync);
        routes.Post("/networks/prune", PruneAsync);
        routes.Delete("/networks/{id}", RemoveAsync);
    }

    private static async Task ListAsync(EngineRequest request)
    {
        Filters filters = request.ReadFilters("dangling", "driver", "id", "label", "name", "scope", "type");
        if (filters["type"].FirstOrDefault(static type => type is not ("builtin" or "custom")) is { } unknown)
        {
            throw new EngineApiException(StatusCodes.Status500InternalServerError, $"invalid filter: 'type'='{unknown}'");
        }

        bool? isUnused = filters.GetFlag("dangling");
        var networks = new List<JsonElement>();
        var own = new HashSet<string>(StringComparer.Ordinal);
        if (await TryReadStateAsync(request) is { } state)
        {
            foreach (Network network in ClusterObjects.InOrder(state.All<Network>().Where(static n => !IsPredefined(n))))
            {
                own.Add(network.Id);
                DockerNetworkResource resource = NetworkMapping.ToDocker(network);
                if (Matches(resource, filters) && (isUnused is null || isUnused == (NetworkUsers.FindUser(state, network.Id) is null)))
                {
                    networks.Add(EngineJson.ToElement(resource));
                }
            }
        }

        IReadOnlyList<JsonElement> others = await EngineNetworks.ListAsync(request, request.Http.Request.QueryString.Value ?? "");
        networks.AddRange(others.Where(n => EngineNetworks.GetClusterNetworkId(n) is not { } id || !own.Contains(id)));
        await request.WriteAsync(networks);
    }

    private static async Task GetAsync(EngineRequest request)
    {
        bool isVerbose = request.StrictFlag("verbose");
        string scope = request.Query("scope");
        if (await FindAsync(request, scope) is not (var state, { } network))
        {
            if (scope.Length == 0 && await EngineNetworks.FindJoinedAsync(request, request.Path("id")) is { } joined)
            {
                await request.WriteAsync(joined);
                return;
            }

            await request.ForwardAsync(Kind, request.Path("id"));
            return;
        }

        DockerNetworkResource resource = NetworkMapping.ToDocker(network);
        resource.Containers = await EngineNetworks.GetContainersAsync(request, network, state.Get<Node>(request.Node.Node.NodeId));
        if (isVerbose)
        {
            resource.Peers = NetworkContent.GetPeers(state, network.Id);
            resource.Services = NetworkContent.GetServices(state, network);
        }

        await request.WriteAsync(resource);
    }

    private static async Task CreateAsync(EngineRequest request)
    {
        DockerNetworkRequest sent = await request.ReadAsync<DockerNetworkRequest>();
        bool isOverlay = sent.Driver == NetworkObjects.Overlay;
        if (isOverlay && !request.Node.IsManager)
        {
            throw new EngineApiException(StatusCodes.Status403Forbidden, NodeStates.NoSwarm);
        }

        bool isOfCluster = isOverlay || sent.Scope == NetworkMapping.Scope;
        if (isOfCluster && sent.Name is "default" or "none")
        {
            // Docker's text ends with a space.
            throw new EngineApiException(
                StatusCodes.Status403Forbidden, $"operation is not permitted on predefined {sent.Name} network ");
        }

        if (await TryReadStateAsync(request) is { } state
            && (state.GetByName<Network>(sent.Name) is not null || (isOfCluster && await EngineNetworks.HasNameAsync(request, sent.Name))))
        {
            throw new EngineApiException(StatusCodes.Status409Conflict, $"network with name {sent.Name} already exists");
        }

        if (!isOfCluster)
        {
            await request.Engine.ForwardAsync(request);
            return;
        }

        if (sent.EnableIpv4 == false && request.Version >= FirstWithIpv4Option)
        {
            throw EngineApiException.BadRequest("IPv4 cannot be disabled in a Swarm scoped network");
        }

        AddressRangeRules.Check(sent.Ipam, sent.EnableIpv6 ?? false);
        CreateNetworkResponse created = await request.Control.CreateNetworkAsync(
            new CreateNetworkRequest { Spec = NetworkMapping.ToSpec(sent) }, cancellationToken: request.Aborted);
        await request.WriteAsync(new DockerNetworkCreated { Id = created.Network.Id }, StatusCodes.Status201Created);
    }

    private static async Task RemoveAsync(EngineRequest request)
    {
        if (await FindAsync(request, scope: "") is not (_, { } network))
        {
            await request.ForwardAsync(Kind, request.Path("id"));
            return;
        }

        await request.Control.RemoveNetworkAsync(new RemoveNetworkRequest { NetworkId = network.Id }, cancellationToken: request.Aborted);
        await request.WriteEmptyAsync(StatusCodes.Status204NoContent);
    }

    // Removes the unused networks of the cluster, and those of the engine.
    private static async Task PruneAsync(EngineRequest request)
    {
        Filters filters = request.ReadFilters("label", "label!", "until");
        StoreView? state = await TryReadStateAsync(request);
        List<string> removed = [];
        DateTimeOffset? until = filters["until"].Count == 0 ? null : UnixTime.ParseUntil(filters["until"][0], request.Get<TimeProvider>());
        foreach (Network network in ClusterObjects.InOrder(state?.All<Network>() ?? []).Where(n =>
            !IsPredefined(n) && !n.IsIngress() && NetworkUsers.FindUser(state!, n.Id) is null
            && filters.MatchesLabels("label", n.Spec?.Annotations?.Labels)
            && !(filters.Has("label!") && filters.MatchesLabels("label!", n.Spec?.Annotations?.Labels))
            && (until is null || n.Meta?.CreatedAt?.ToDateTimeOffset() < until)))
        {
            try
            {
                await request.Control.RemoveNetworkAsync(new RemoveNetworkRequest { NetworkId = network.Id }, cancellationToken: request.Aborted);
                removed.Add(ObjectNaming.GetName(network));
            }
            catch (RpcException e) when (e.StatusCode is StatusCode.FailedPrecondition or StatusCode.NotFound)
            {
                // Somebody uses the network now, or has removed it.
            }
        }

        // The engine also has networks through which containers join the cluster. The node removes them itself. Engines keep only networks that
        // have all these labels. So with labels of the user, they also remove these networks, and the node creates them again.
        string query = (filters.Has("label!") ? filters : filters.With("label!", NetworkObjects.EngineNetworkLabel)).ToQuery();
        using JsonDocument? engine = await request.Engine.PostAsync("/networks/prune" + query, body: null, request.Aborted);
        if (engine is null && state is null)
        {
            // The engine responds with the reason.
            await request.Engine.ForwardAsync(request);
            return;
        }

        if (engine is not null && engine.RootElement.TryGetProperty("NetworksDeleted", out JsonElement names) && names.ValueKind == JsonValueKind.Array)
        {
            removed.AddRange(names.EnumerateArray().Select(static n => n.GetString() ?? ""));
        }

        await request.WriteAsync(new DockerNetworksPruned { NetworksDeleted = removed.Count > 0 ? removed : null });
    }

    // Finds the network that the path names. Returns null if it can only be a network of the engine.
    private static async Task<(StoreView State, Network Network)?> FindAsync(EngineRequest request, string scope)
    {
        string reference = request.Path("id");
        if (scope == NetworkMapping.Scope)
        {
            StoreView cluster = await request.ReadStateAsync();
            return (cluster, ClusterObjects.Find<Network>(cluster, Kind, reference));
        }

        if (scope.Length > 0
            || await TryReadStateAsync(request) is not { } state
            || ClusterObjects.TryFind<Network>(state, Kind, reference) is not { } network)
        {
            return null;
        }

        bool isId = network.Id.StartsWith(reference, StringComparison.Ordinal);
        if (!isId && IsPredefined(network))
        {
            return null; // Both sides have the networks host and bridge. Users mean those of the engine.
        }

        return isId || !await EngineNetworks.HasNameAsync(request, reference)
            ? (state, network)
            : throw EngineApiException.BadRequest($"2 matches found based on name: network {reference} is ambiguous");
    }

    /// <summary>Reads the state of the cluster. Null on workers, and if the cluster has no leader. Users can then still use their engine.</summary>
    public static async Task<StoreView?> TryReadStateAsync(EngineRequest request)
    {
        try
        {
            return request.Node.IsManager ? await request.ReadStateAsync() : null;
        }
        catch (SwarmException)
        {
            return null;
        }
    }

    private static bool Matches(DockerNetworkResource network, Filters filters) =>
        filters.Matches("driver", network.Driver)
        && filters.MatchesPrefix("id", network.Id)
        && filters.MatchesLabels("label", network.Labels)
        && filters.MatchesPattern("name", network.Name)
        && filters.Matches("scope", network.Scope)
        && filters.Matches("type", "custom");

    private static bool IsPredefined(Network network) =>
        network.Spec?.Annotations?.Labels.ContainsKey(NetworkObjects.PredefinedLabel) == true;
}
