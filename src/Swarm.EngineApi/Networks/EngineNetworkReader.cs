// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Nodes;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Json;
using Swarm.Runtime.Internal;

namespace Swarm.EngineApi.Networks;

/// <summary>
/// Reads networks from the node's Docker Engine, including the hidden backing networks through which containers join cluster networks.
/// </summary>
internal static class EngineNetworkReader
{
    /// <summary>Lists the engine's networks.</summary>
    /// <returns>The networks, or an empty list if the engine does not respond.</returns>
    public static async Task<IReadOnlyList<JsonElement>> ListNetworksAsync(
        this INodeEngine engine,
        string query,
        CancellationToken cancellationToken
    )
    {
        using JsonDocument? list = await engine.GetAsync("/networks" + query, cancellationToken);
        return list is { RootElement.ValueKind: JsonValueKind.Array }
            ? [.. list.RootElement.EnumerateArray().Select(static network => network.Clone())]
            : [];
    }

    /// <summary>Gets this node's containers on a cluster network.</summary>
    /// <returns>
    /// The engine's container entries keyed by ID, plus a Docker-style entry for the node's load balancer, or null if there are none.
    /// </returns>
    /// <remarks>A cluster network can have two backing networks if the preferred name was taken.</remarks>
    public static async Task<JsonElement?> GetContainersAsync(
        this INodeEngine engine,
        Network network,
        Node? node,
        CancellationToken cancellationToken
    )
    {
        var all = new JsonObject();
        IEnumerable<JsonElement> engineNetworks = await engine.ListNetworksAsync("", cancellationToken);
        foreach (JsonElement joined in engineNetworks.Where(n => GetClusterNetworkId(n) == network.Id))
        {
            using JsonDocument? details = await engine.GetAsync($"/networks/{GetText(joined, "Id")}", cancellationToken);
            if (
                details?.RootElement.TryGetProperty("Containers", out JsonElement containers) == true
                && containers.ValueKind == JsonValueKind.Object
            )
            {
                foreach (JsonProperty container in containers.EnumerateObject())
                {
                    all[container.Name] = JsonObject.Create(container.Value.Clone());
                }
            }
        }

        if (node?.Attachments.FirstOrDefault(a => a.Network?.Id == network.Id)?.Addresses.FirstOrDefault() is { } address)
        {
            string name = ObjectNaming.GetName(network);
            all[network.IsIngress() ? "ingress-sbox" : $"lb-{name}"] = new JsonObject
            {
                ["Name"] = $"{name}-endpoint",
                ["EndpointID"] = "",
                ["MacAddress"] = "",
                ["IPv4Address"] = address,
                ["IPv6Address"] = "",
            };
        }

        using JsonDocument found = JsonDocument.Parse(all.ToJsonString());
        return all.Count > 0 ? found.RootElement.Clone() : null;
    }

    /// <summary>Finds a backing network by its name or ID in the engine, or by the ID of its cluster network.</summary>
    /// <returns>The network as the engine describes it, or null if the reference does not identify a backing network.</returns>
    public static async Task<JsonElement?> FindJoinedNetworkAsync(
        this INodeEngine engine,
        string reference,
        CancellationToken cancellationToken
    )
    {
        using JsonDocument? found = await engine.GetAsync($"/networks/{Uri.EscapeDataString(reference)}", cancellationToken);
        if (found is { RootElement.ValueKind: JsonValueKind.Object })
        {
            return GetClusterNetworkId(found.RootElement) is null ? null : found.RootElement.Clone();
        }

        string? id = (await engine.ListNetworksAsync("", cancellationToken))
            .Where(n => GetClusterNetworkId(n)?.StartsWith(reference, StringComparison.Ordinal) == true)
            .Select(static n => GetText(n, "Id"))
            .FirstOrDefault();
        using JsonDocument? backing = id is null ? null : await engine.GetAsync($"/networks/{id}", cancellationToken);
        return backing is { RootElement.ValueKind: JsonValueKind.Object } ? backing.RootElement.Clone() : null;
    }

    /// <summary>
    /// Presents a backing network as a cluster network. The engine reports it as local, but tools rely on the scope and driver to find the
    /// address that other nodes can reach, even on workers. The ID stays the engine's, so that it matches the one that containers show.
    /// </summary>
    /// <param name="backing">The network as the engine describes it.</param>
    /// <param name="peers">The nodes on the network, or null to omit them.</param>
    public static JsonElement ToClusterNetwork(JsonElement backing, List<DockerNetworkPeer>? peers = null)
    {
        JsonObject network = JsonObject.Create(backing)!;
        network["Scope"] = NetworkResourceMapping.Scope;
        network["Ingress"] = GetText(backing, "Name") == NetworkObjects.Ingress;

        // Cluster networks with a node-local driver, such as macvlan, keep it.
        string driver = GetText(backing, "Driver");
        if (driver.StartsWith(ContainerNetwork.DriverPrefix, StringComparison.Ordinal))
        {
            network["Driver"] = NetworkObjects.Overlay;

            // The node's driver assigns addresses on attachable networks.
            if (network["IPAM"] is JsonObject ipam && ipam.GetText("Driver") == driver)
            {
                network["Attachable"] = true;
                ipam["Driver"] = SwarmDefaults.IpamDriver;
            }
        }

        if (peers is { Count: > 0 })
        {
            network["Peers"] = peers.Select(static p => new JsonObject { ["Name"] = p.Name, ["IP"] = p.Ip }).ToJson();
        }

        using JsonDocument changed = JsonDocument.Parse(network.ToJsonString());
        return changed.RootElement.Clone();
    }

    /// <summary>Checks whether the engine has a network with this name, ignoring backing networks.</summary>
    public static async Task<bool> HasNetworkAsync(this INodeEngine engine, string name, CancellationToken cancellationToken) =>
        (await engine.ListNetworksAsync("", cancellationToken)).Any(n => GetText(n, "Name") == name && GetClusterNetworkId(n) is null);

    /// <summary>Gets the ID of the cluster network that an engine network backs, or null if there is none.</summary>
    public static string? GetClusterNetworkId(JsonElement network) =>
        network.TryGetProperty("Labels", out JsonElement labels)
        && labels.ValueKind == JsonValueKind.Object
        && labels.TryGetProperty(NetworkObjects.EngineNetworkLabel, out JsonElement id)
            ? id.GetString()
            : null;

    /// <summary>Gets a string property of a network, or an empty string if it is missing.</summary>
    public static string GetText(JsonElement network, string name) =>
        network.TryGetProperty(name, out JsonElement value) ? value.GetString() ?? "" : "";
}
