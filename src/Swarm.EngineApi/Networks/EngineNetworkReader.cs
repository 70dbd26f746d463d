// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Nodes;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Forwarding;

namespace Swarm.EngineApi.Networks;

/// <summary>
/// Reads the networks of the node's Docker Engine. Containers join a network of the cluster through a network of the engine, which users do
/// not need to see.
/// </summary>
internal static class EngineNetworkReader
{
    /// <summary>Gets the networks of the engine.</summary>
    /// <returns>The networks. Empty if the engine does not respond.</returns>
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

    /// <summary>Gets the containers of this node in a network of the cluster.</summary>
    /// <returns>
    /// The containers by id, as the engine describes them. And the load balancer of the node, as Docker describes it. Null if there are none.
    /// </returns>
    /// <remarks>The engine can have two networks for the network, if the name of the first one was in use.</remarks>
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

        if (node?.Attachments.FirstOrDefault(a => a.Network?.Id == network.Id) is { Addresses: [var address, ..] })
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

    /// <summary>
    /// Finds the network of the engine through which the containers of this node join a network of the cluster. The engine knows only a local
    /// network. Tools in containers find the address for other nodes by the scope, also on workers.
    /// </summary>
    /// <returns>The network, with the scope and the driver of the cluster. Null if the id belongs to no such network.</returns>
    public static async Task<JsonElement?> FindJoinedNetworkAsync(this INodeEngine engine, string id, CancellationToken cancellationToken)
    {
        using JsonDocument? found = await engine.GetAsync($"/networks/{Uri.EscapeDataString(id)}", cancellationToken);
        if (found is not { RootElement.ValueKind: JsonValueKind.Object } || GetClusterNetworkId(found.RootElement) is null)
        {
            return null;
        }

        JsonObject network = JsonObject.Create(found.RootElement.Clone())!;
        network["Scope"] = NetworkResourceMapping.Scope;
        network["Driver"] = NetworkObjects.Overlay;
        network["Ingress"] = GetText(found.RootElement, "Name") == NetworkObjects.Ingress;
        using JsonDocument changed = JsonDocument.Parse(network.ToJsonString());
        return changed.RootElement.Clone();
    }

    /// <summary>Gets whether a user of the engine has created a network with this name.</summary>
    public static async Task<bool> HasNetworkAsync(this INodeEngine engine, string name, CancellationToken cancellationToken) =>
        (await engine.ListNetworksAsync("", cancellationToken)).Any(n => GetText(n, "Name") == name && GetClusterNetworkId(n) is null);

    /// <summary>Gets the id of the network of the cluster that a network of the engine belongs to. Null if there is none.</summary>
    public static string? GetClusterNetworkId(JsonElement network) =>
        network.TryGetProperty("Labels", out JsonElement labels)
        && labels.ValueKind == JsonValueKind.Object
        && labels.TryGetProperty(NetworkObjects.EngineNetworkLabel, out JsonElement id)
            ? id.GetString()
            : null;

    /// <summary>Gets a text of a network. Empty if it is missing.</summary>
    public static string GetText(JsonElement network, string name) =>
        network.TryGetProperty(name, out JsonElement value) ? value.GetString() ?? "" : "";
}
