// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Text.Json;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.EngineApi.Networks;

/// <summary>The routes of networks. A list contains the networks of the cluster and of the node's Docker Engine.</summary>
internal sealed class NetworkRoutes(ClusterAccess cluster, INodeEngine engine, TimeProvider time)
{
    private const string Kind = "network";

    private static readonly ApiVersion FirstWithIpv4Option = new(1, 48);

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
                if (Matches(resource, filters) && (isUnused is null || isUnused == (NetworkUsers.FindUser(state, network.Id) is null)))
                {
                    networks.Add(EngineJson.ToElement(resource));
                }
            }
        }

        IReadOnlyList<JsonElement> others = await engine.ListNetworksAsync(request.Http.Request.QueryString.Value ?? "", request.Aborted);
        networks.AddRange(others.Where(n => EngineNetworkReader.GetClusterNetworkId(n) is not { } id || !own.Contains(id)));
        await request.WriteAsync(networks);
    }

    private async Task GetAsync(EngineRequest request)
    {
        bool isVerbose = request.StrictFlag("verbose");
        string scope = request.Query("scope");
        if (await FindAsync(request, scope) is not (var state, { } network))
        {
            if (scope.Length == 0 && await engine.FindJoinedNetworkAsync(request.Path("id"), request.Aborted) is { } joined)
            {
                await request.WriteAsync(joined);
                return;
            }

            await engine.ForwardAsync(request, Kind, request.Path("id"));
            return;
        }

        DockerNetworkResource resource = NetworkResourceMapping.ToDocker(network);
        resource.Containers = await engine.GetContainersAsync(network, state.Get<Node>(cluster.Node.NodeId), request.Aborted);
        if (isVerbose)
        {
            resource.Peers = NetworkMembers.GetPeers(state, network.Id);
            resource.Services = NetworkMembers.GetServices(state, network);
        }

        await request.WriteAsync(resource);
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
            // Docker's text ends with a space.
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

        if (sent.EnableIpv4 == false && request.Version >= FirstWithIpv4Option)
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

    // Removes the unused networks of the cluster, and those of the engine.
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
                && NetworkUsers.FindUser(state!, n.Id) is null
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
                // Somebody uses the network now, or has removed it.
            }
        }

        // The engine also has networks through which containers join the cluster. The node removes them itself. Engines keep only networks that
        // have all these labels. So with labels of the user, they also remove these networks, and the node creates them again.
        string query = (filters.Has("label!") ? filters : filters.With("label!", NetworkObjects.EngineNetworkLabel)).ToQuery();
        using JsonDocument? pruned = await engine.PostAsync("/networks/prune" + query, body: null, request.Aborted);
        if (pruned is null && state is null)
        {
            // The engine responds with the reason.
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

    // Finds the network that the path names. Returns null if it can only be a network of the engine.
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
            return null; // Both sides have the networks host and bridge. Users mean those of the engine.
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

/// <summary>
/// Checks the address ranges of a new network with the rules and texts of Docker's engine. The managers have their own, less strict rules.
/// Pure.
/// </summary>
internal static class AddressRangeRules
{
    /// <summary>Checks the ranges.</summary>
    /// <param name="ipam">The ranges. Null if the managers select them.</param>
    /// <param name="hasIpv6">True if the network has IPv6 addresses. Otherwise, Docker ignores such ranges.</param>
    /// <exception cref="EngineApiException">A range is not valid. The text contains all problems.</exception>
    public static void Check(DockerAddressManagement? ipam, bool hasIpv6)
    {
        string[] problems = [.. (ipam?.Config ?? []).SelectMany(range => FindProblems(range, hasIpv6))];
        if (problems.Length > 0)
        {
            string list = problems.Length == 1 ? problems[0] : "* " + string.Join("\n* ", problems);
            throw EngineApiException.BadRequest($"invalid network config:\n{list}");
        }
    }

    private static IEnumerable<string> FindProblems(DockerAddressRange range, bool hasIpv6)
    {
        if (!AddressBlock.TryParse(range.Subnet, out AddressBlock subnet))
        {
            return [$"invalid subnet {range.Subnet}: invalid CIDR block notation"];
        }

        if (subnet.Family == "IPv6" && !hasIpv6)
        {
            return [];
        }

        List<string> problems = subnet == subnet.Masked ? [] : [$"invalid subnet {subnet}: it should be {subnet.Masked}"];
        if (range.IpRange.Length > 0)
        {
            problems.AddRange(FindRangeProblems(range.IpRange, subnet).Select(reason => $"invalid ip-range {reason}"));
        }

        if (FindAddressProblem(range.Gateway, subnet) is { } gateway)
        {
            problems.Add($"invalid gateway {range.Gateway}: {gateway}");
        }

        foreach ((string name, string address) in (range.AuxiliaryAddresses ?? []).OrderBy(static a => a.Key, StringComparer.Ordinal))
        {
            if (FindAddressProblem(address, subnet) is { } problem)
            {
                problems.Add($"invalid auxiliary address {name}: {problem}");
            }
        }

        return problems;
    }

    private static IEnumerable<string> FindRangeProblems(string text, AddressBlock subnet)
    {
        if (!AddressBlock.TryParse(text, out AddressBlock range))
        {
            yield return $"{text}: invalid CIDR block notation";
            yield break;
        }

        if (range.Family != subnet.Family)
        {
            yield return $"{text}: parent subnet is an {subnet.Family} block";
            yield break;
        }

        if (range.Length < subnet.Length)
        {
            yield return $"{text}: CIDR block is bigger than its parent subnet {subnet}";
        }

        if (range != range.Masked)
        {
            yield return $"{range}: it should be {range.Masked}";
        }

        if (!subnet.Overlaps(range))
        {
            yield return $"{text}: parent subnet {subnet} doesn't contain ip-range";
        }
    }

    private static string? FindAddressProblem(string text, AddressBlock subnet)
    {
        if (text.Length == 0)
        {
            return null;
        }

        if (!AddressBlock.TryParseAddress(text, out IPAddress? address))
        {
            return "invalid address";
        }

        if (AddressBlock.GetFamily(address) != subnet.Family)
        {
            return $"parent subnet is an {subnet.Family} block";
        }

        if (subnet.Contains(address))
        {
            return null;
        }

        return $"parent subnet {subnet} doesn't contain this address";
    }
}

/// <summary>Finds the nodes and services in a network, for <c>docker network inspect --verbose</c>.</summary>
internal static class NetworkMembers
{
    /// <summary>Finds the nodes with tasks in a network.</summary>
    public static List<DockerNetworkPeer> GetPeers(IStoreReader state, string networkId) =>
        [
            .. ClusterObjects
                .InOrder(state.All<Node>().Where(n => n.Attachments.Any(a => a.Network?.Id == networkId)))
                .Select(static n => new DockerNetworkPeer { Name = ObjectNaming.GetName(n), Ip = DataPath.GetAddress(n) }),
        ];

    /// <summary>Finds the services in a network, with their running tasks.</summary>
    public static SortedDictionary<string, DockerNetworkService> GetServices(IStoreReader state, Network network)
    {
        bool isIngress = network.IsIngress();
        IEnumerable<Service> users = isIngress
            ? state.All<Service>().Where(static s => NetworkUsers.NeedsIngress(s.Spec?.Endpoint))
            : state.ServicesByNetwork(network.Id);
        var services = new SortedDictionary<string, DockerNetworkService>(StringComparer.Ordinal);
        foreach (Service service in users)
        {
            string? address = service.Endpoint?.VirtualIps.FirstOrDefault(v => v.NetworkId == network.Id)?.Addr;
            services[ObjectNaming.GetName(service)] = new DockerNetworkService
            {
                Vip = WithoutLength(address ?? ""),
                Ports = isIngress ? [.. GetPorts(service)] : [],
                Tasks = [.. GetTasks(state, service.Id, network.Id)],
            };
        }

        return services;
    }

    private static IEnumerable<string> GetPorts(Service service) =>
        (service.Endpoint?.Ports ?? [])
            .Where(static p => p.PublishMode == PortConfig.Types.PublishMode.Ingress)
            .Select(static p => $"Target: {p.TargetPort}, Publish: {p.PublishedPort}");

    private static IEnumerable<DockerNetworkTask> GetTasks(IStoreReader state, string serviceId, string networkId)
    {
        foreach (ClusterTask task in state.TasksByService(serviceId).Where(static t => t.ObservedState() == TaskState.Running))
        {
            if (task.Networks.FirstOrDefault(a => a.Network?.Id == networkId) is { } attachment)
            {
                yield return new DockerNetworkTask
                {
                    Name = TaskNaming.Name(task),
                    EndpointIp = WithoutLength(attachment.Addresses.FirstOrDefault("")),
                    Info = new Dictionary<string, string>(StringComparer.Ordinal)
                    {
                        ["Host IP"] = state.Get<Node>(task.NodeId) is { } node ? DataPath.GetAddress(node) : "",
                    },
                };
            }
        }
    }

    // Stored addresses have the form 10.0.1.5/24.
    private static string WithoutLength(string address) => address.Split('/')[0];
}
