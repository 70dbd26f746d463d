// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.EngineApi.Networks;

/// <summary>Network routes. Listings combine cluster networks with those of the node's Docker Engine.</summary>
internal sealed class NetworkRoutes(ClusterAccess cluster, INodeEngine engine, TimeProvider time)
{
    private const string Kind = "network";

    private static readonly Version Ipv4OptionMinVersion = new(1, 48);

    public static void Map(RouteGroup<NetworkRoutes> routes)
    {
        routes.Get("/networks", static (r, request) => r.ListAsync(request));
        routes.Get("/networks/{id}", static (r, request) => r.GetAsync(request));
        routes.Post("/networks/create", static (r, request) => r.CreateAsync(request));
        routes.Post("/networks/prune", static (r, request) => r.PruneAsync(request));
        routes.Delete("/networks/{id}", static (r, request) => r.RemoveAsync(request));
    }

    private async Task ListAsync(EngineRequest request)
    {
        Filters filters = request.ReadFilters("dangling", "driver", "id", "label", "name", "scope", "type");
        if (filters["type"].FirstOrDefault(static type => type is not ("builtin" or "custom")) is { } unknown)
        {
            throw EngineApiException.ServerError($"invalid filter: 'type'='{unknown}'");
        }

        bool? isUnused = filters.GetFlag("dangling");
        var networks = new List<JsonElement>();
        var own = new HashSet<string>(StringComparer.Ordinal);
        if (await cluster.TryReadAsync(request) is { } state)
        {
            foreach (Network network in ClusterObjects.InOrder(state.All<Network>().Where(static n => !IsPredefined(n))))
            {
                own.Add(network.Id);
                DockerNetworkResource resource = NetworkResourceMapping.ToDocker(network);
                if (Matches(resource, filters) && (isUnused is null || isUnused != SwarmManager.IsNetworkInUse(state, network.Id)))
                {
                    networks.Add(EngineJson.ToElement(resource));
                }
            }
        }

        // The engine knows neither the scope nor the driver that backing networks are listed with, so apply those filters here.
        Filters forEngine = filters.Without("driver", "scope");
        foreach (JsonElement found in await engine.ListNetworksAsync(forEngine.Count > 0 ? forEngine.ToQuery() : "", request.Aborted))
        {
            string? id = EngineNetworkReader.GetClusterNetworkId(found);
            if (id is not null && own.Contains(id))
            {
                continue;
            }

            JsonElement network = id is null ? found : EngineNetworkReader.ToClusterNetwork(found);
            if (
                filters.Matches("driver", EngineNetworkReader.GetText(network, "Driver"))
                && filters.Matches("scope", EngineNetworkReader.GetText(network, "Scope"))
            )
            {
                networks.Add(network);
            }
        }

        await request.WriteAsync(networks);
    }

    private async Task GetAsync(EngineRequest request)
    {
        bool isVerbose = request.StrictFlag("verbose");
        string scope = request.Query("scope");

        // A worker cannot read the cluster state, but knows the cluster networks that its engine has joined.
        if (scope == NetworkResourceMapping.Scope && !cluster.IsManager && await TryWriteJoinedAsync(request))
        {
            return;
        }

        if (await FindAsync(request, scope) is not (var state, { } network))
        {
            if (scope.Length > 0 || !await TryWriteJoinedAsync(request))
            {
                await engine.ForwardAsync(request, Kind, request.Path("id"));
            }

            return;
        }

        DockerNetworkResource resource = NetworkResourceMapping.ToDocker(network);
        resource.Containers = await engine.GetContainersAsync(network, state.Get<Node>(cluster.Node.NodeId), request.Aborted);
        resource.Peers = NetworkMembers.GetPeers(state, network.Id);
        if (isVerbose)
        {
            resource.Services = NetworkMembers.GetServices(state, network);
        }

        await request.WriteAsync(resource);
    }

    private async Task<bool> TryWriteJoinedAsync(EngineRequest request)
    {
        if (await engine.FindJoinedNetworkAsync(request.Path("id"), request.Aborted) is not { } joined)
        {
            return false;
        }

        List<DockerNetworkPeer> peers =
        [
            .. from peer in cluster.Node.Networks?.GetPeers(EngineNetworkReader.GetClusterNetworkId(joined)!) ?? []
            select new DockerNetworkPeer { Name = peer.NodeId, Ip = peer.Address },
        ];
        await request.WriteAsync(EngineNetworkReader.ToClusterNetwork(joined, peers));
        return true;
    }

    private async Task CreateAsync(EngineRequest request)
    {
        DockerNetworkRequest sent = await request.ReadAsync<DockerNetworkRequest>();
        bool isOverlay = sent.Driver == NetworkObjects.Overlay;
        if (isOverlay && !cluster.IsManager)
        {
            throw EngineApiException.Forbidden(NodeStates.NoSwarm);
        }

        bool isOfCluster = isOverlay || sent.Scope == NetworkResourceMapping.Scope;
        if (isOfCluster && sent.Name is "default" or "none")
        {
            // The trailing space matches Docker's message.
            throw EngineApiException.Forbidden($"operation is not permitted on predefined {sent.Name} network ");
        }

        if (await cluster.TryReadAsync(request) is { } state)
        {
            bool existsInCluster = state.GetByName<Network>(sent.Name) is not null;
            if (existsInCluster || (isOfCluster && await engine.HasNetworkAsync(sent.Name, request.Aborted)))
            {
                throw EngineApiException.Conflict($"network with name {sent.Name} already exists");
            }
        }

        if (!isOfCluster)
        {
            await engine.ForwardAsync(request);
            return;
        }

        if (sent.EnableIpv4 == false && request.Version >= Ipv4OptionMinVersion)
        {
            throw EngineApiException.BadRequest("IPv4 cannot be disabled in a Swarm scoped network");
        }

        AddressRangeRules.Check(sent.Ipam, sent.EnableIpv6 ?? false);
        CreateNetworkResponse created = await cluster.Control.CreateNetworkAsync(
            new CreateNetworkRequest { Spec = NetworkResourceMapping.ToSpec(sent) },
            cancellationToken: request.Aborted
        );
        await request.WriteAsync(new DockerNetworkCreated { Id = created.Network.Id }, StatusCodes.Status201Created);
    }

    private async Task RemoveAsync(EngineRequest request)
    {
        if (await FindAsync(request, scope: "") is not (_, { } network))
        {
            await engine.ForwardAsync(request, Kind, request.Path("id"));
            return;
        }

        await cluster.Control.RemoveNetworkAsync(new RemoveNetworkRequest { NetworkId = network.Id }, cancellationToken: request.Aborted);
        await request.WriteEmptyAsync(StatusCodes.Status204NoContent);
    }

    // Removes unused networks from both the cluster and the engine.
    private async Task PruneAsync(EngineRequest request)
    {
        Filters filters = request.ReadFilters("label", "label!", "until");
        StoreView? state = await cluster.TryReadAsync(request);
        List<string> removed = [];
        DateTimeOffset? until = filters["until"].Count == 0 ? null : UnixTime.ParseUntil(filters["until"][0], time);
        IEnumerable<Network> unusedNetworks = ClusterObjects
            .InOrder(state?.All<Network>() ?? [])
            .Where(n =>
                !IsPredefined(n)
                && !n.IsIngress()
                && !SwarmManager.IsNetworkInUse(state!, n.Id)
                && filters.MatchesLabels("label", n.Spec?.Annotations?.Labels)
                && !(filters.Has("label!") && filters.MatchesLabels("label!", n.Spec?.Annotations?.Labels))
                && (until is null || n.Meta?.CreatedAt?.ToDateTimeOffset() < until)
            );
        foreach (Network network in unusedNetworks)
        {
            try
            {
                await cluster.Control.RemoveNetworkAsync(
                    new RemoveNetworkRequest { NetworkId = network.Id },
                    cancellationToken: request.Aborted
                );
                removed.Add(ObjectNaming.GetName(network));
            }
            catch (RpcException e) when (e.StatusCode is StatusCode.FailedPrecondition or StatusCode.NotFound)
            {
                // The network has since come into use or been removed.
            }
        }

        // Exclude backing networks, which the node cleans up itself. The engine spares only networks that match every 'label!' filter, so
        // ours can't be combined with the user's. In that case backing networks are pruned too, and the node recreates them.
        string query = (filters.Has("label!") ? filters : filters.With("label!", NetworkObjects.EngineNetworkLabel)).ToQuery();
        using JsonDocument? pruned = await engine.PostAsync("/networks/prune" + query, body: null, request.Aborted);
        if (pruned is null && state is null)
        {
            // Forward the request so that the client gets the engine's error.
            await engine.ForwardAsync(request);
            return;
        }

        if (
            pruned is not null
            && pruned.RootElement.TryGetProperty("NetworksDeleted", out JsonElement names)
            && names.ValueKind == JsonValueKind.Array
        )
        {
            removed.AddRange(names.EnumerateArray().Select(static n => n.GetString() ?? ""));
        }

        await request.WriteAsync(new DockerNetworksPruned { NetworksDeleted = removed.Count > 0 ? removed : null });
    }

    // Finds the cluster network named in the path, or returns null if the engine should handle the request.
    private async Task<(StoreView State, Network Network)?> FindAsync(EngineRequest request, string scope)
    {
        string reference = request.Path("id");
        if (scope == NetworkResourceMapping.Scope)
        {
            StoreView current = await cluster.ReadAsync(request);
            return (current, ClusterObjects.Find<Network>(current, Kind, reference));
        }

        if (
            scope.Length > 0
            || await cluster.TryReadAsync(request) is not { } state
            || ClusterObjects.TryFind<Network>(state, Kind, reference) is not { } network
        )
        {
            return null;
        }

        bool isId = network.Id.StartsWith(reference, StringComparison.Ordinal);
        if (!isId && IsPredefined(network))
        {
            return null; // The host and bridge networks exist on both sides; users mean the engine's.
        }

        return isId || !await engine.HasNetworkAsync(reference, request.Aborted)
            ? (state, network)
            : throw EngineApiException.BadRequest($"2 matches found based on name: network {reference} is ambiguous");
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
