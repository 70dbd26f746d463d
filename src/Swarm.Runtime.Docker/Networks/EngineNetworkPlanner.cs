// SPDX-License-Identifier: Apache-2.0
#nullable disable warnings // The client's models have no nullable annotations, but almost all fields can be null.
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using Docker.DotNet.Models;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Networks;

/// <summary>Pure functions that decide whether to reuse, create or replace an engine network.</summary>
internal static class EngineNetworkPlanner
{
    public const string IdLabel = NetworkObjects.EngineNetworkLabel;

    /// <summary>The label that holds a hash of the network's settings, which the engine cannot update in place.</summary>
    public const string SettingsLabel = "swarm.ext.v1.network.settings";

    /// <summary>
    /// The label that holds the intended name of a network that was given a fallback name because of a conflict. The network is kept even
    /// after the conflict is resolved, since user scripts may rely on the fallback name.
    /// </summary>
    public const string RenamedLabel = "swarm.ext.v1.network.renamed";

    /// <summary>Creates the plan for one network.</summary>
    /// <param name="nodeId">The node that owns the network.</param>
    /// <param name="existing">All of the engine's networks.</param>
    /// <param name="inUse">The IDs of networks that cannot be replaced because containers are using them.</param>
    /// <exception cref="TaskControllerException">
    /// Fatal: both the name and its fallback are taken, or a required config-only network is missing.
    /// </exception>
    public static EngineNetworkPlan Plan(
        ContainerNetwork network,
        string nodeId,
        IReadOnlyCollection<NetworkResponse> existing,
        IReadOnlySet<string> inUse
    )
    {
        NetworkResponse found = Find(network, nodeId, existing);
        if (found is not null && (found.Name == network.Name || !NeedsName(network)))
        {
            return new EngineNetworkPlan(found.Name);
        }

        // A user's network may already have this name. Tasks do not depend on the name, so use a fallback. Networks cannot be renamed, so
        // once the name is free, users get a second engine network backed by the same cluster network.
        string second = $"{network.Name}-{(network.Definition is null ? network.Driver : nodeId)}";
        bool isRenamed = false;
        foreach (string name in (string[])[network.Name, second])
        {
            if (name == found?.Name)
            {
                return new EngineNetworkPlan(name);
            }

            NetworkResponse other = existing.FirstOrDefault(e => e.Name == name);

            // The node's ID changes between clusters, but its driver name does not. A built-in driver does not prove ownership, since users
            // and other clusters use it too.
            bool isOfNode =
                other is not null
                && (
                    IsOwnedBy(other, nodeId)
                    || (other.Driver == network.Driver && (network.Definition is null || LabelOf(other, IdLabel) == network.Id))
                );
            if (other is null || (isOfNode && !inUse.Contains(other.ID)))
            {
                NetworksCreateParameters create = CreateParameters(network, name, nodeId, HashOf(network));
                if (network.Definition is { } definition)
                {
                    LocalNetworks.Complete(create, definition, existing);
                }
                else if (FindOverlapping(create, existing).Any(e => BelongsToAnotherNode(e, network.Driver)))
                {
                    // Clusters pick the same subnets by default. Overlays have separate namespaces, so only the engine's allocator objects.
                    create.IPAM.Driver = network.Driver;
                    create.IPAM.Options = network.Options.ToDictionary(StringComparer.Ordinal);
                }

                if (isRenamed)
                {
                    create.Labels[RenamedLabel] = network.Name;
                }

                return new EngineNetworkPlan(name, create, other?.ID);
            }

            isRenamed = !isOfNode;
        }

        throw new TaskControllerException(
            $"the Docker Engine already has other networks named {network.Name} and {second}. Remove one of them with 'docker network rm'."
        );
    }

    /// <summary>
    /// Finds the engine network with matching settings, or returns null. If there are two, users get the one with the intended name, and
    /// tasks get the other, which their containers may have already joined.
    /// </summary>
    public static NetworkResponse Find(ContainerNetwork network, string nodeId, IReadOnlyCollection<NetworkResponse> existing)
    {
        string settings = HashOf(network);
        return existing
            .Where(e => IsOwnedBy(e, nodeId) && LabelOf(e, IdLabel) == network.Id && LabelOf(e, SettingsLabel) == settings)
            .OrderByDescending(e => (e.Name == network.Name) == NeedsName(network))
            .FirstOrDefault();
    }

    /// <summary>Returns whether the node created a network under its current ID.</summary>
    public static bool IsOwnedBy(NetworkResponse network, string nodeId) => LabelOf(network, ContainerLabels.Owner) == nodeId;

    /// <summary>Returns whether users can attach containers to an engine network.</summary>
    /// <param name="network">The engine network.</param>
    /// <param name="nodeId">The node that owns the networks.</param>
    /// <param name="attachable">The engine names of attachable networks, keyed by cluster network ID.</param>
    public static bool IsAttachable(NetworkResponse network, string nodeId, IReadOnlyDictionary<string, string> attachable) =>
        IsOwnedBy(network, nodeId) && attachable.ContainsKey(LabelOf(network, IdLabel) ?? "");

    /// <summary>Returns whether to keep an unused network so that users can attach containers to it.</summary>
    /// <param name="network">The engine network.</param>
    /// <param name="nodeId">The node that owns the networks.</param>
    /// <param name="attachable">
    /// The engine names of attachable networks, keyed by cluster network ID. An empty name means that creation failed, so the existing
    /// network is still needed.
    /// </param>
    public static bool IsKept(NetworkResponse network, string nodeId, IReadOnlyDictionary<string, string> attachable)
    {
        if (!IsAttachable(network, nodeId, attachable))
        {
            return false;
        }

        string name = attachable[LabelOf(network, IdLabel)];
        return name.Length == 0 || name == network.Name || LabelOf(network, RenamedLabel) is not null;
    }

    public static IEnumerable<IPNetwork> GetSubnets(IPAM ipam) =>
        (ipam?.Config ?? []).Where(static c => IPNetwork.TryParse(c.Subnet, out _)).Select(static c => IPNetwork.Parse(c.Subnet));

    /// <summary>Finds the networks whose subnets overlap those of a new network.</summary>
    public static IEnumerable<NetworkResponse> FindOverlapping(NetworksCreateParameters create, IEnumerable<NetworkResponse> existing) =>
        existing.Where(e => !e.ConfigOnly && GetSubnets(e.IPAM).Any(taken => GetSubnets(create.IPAM).Any(s => IpRanges.Overlap(s, taken))));

    private static bool BelongsToAnotherNode(NetworkResponse network, string driver) =>
        network.Driver != driver && network.Driver?.StartsWith(ContainerNetwork.DriverPrefix, StringComparison.Ordinal) == true;

    // Users select networks by name, and their containers have no addresses yet. Because the node's driver assigns the addresses, the
    // engine accepts two networks with the same subnet.
    private static bool NeedsName(ContainerNetwork network) => network is { IsAttachable: true, Addresses.Count: 0 };

    public static string? LabelOf(NetworkResponse network, string label) =>
        network.Labels is { } labels && labels.TryGetValue(label, out string value) ? value : null;

    private static NetworksCreateParameters CreateParameters(ContainerNetwork network, string name, string nodeId, string settings) =>
        new()
        {
            Name = name,
            Driver = network.Driver,
            EnableIPv4 = network.Subnets.Any(static s => s.BaseAddress.AddressFamily == AddressFamily.InterNetwork) ? null : false,
            EnableIPv6 = network.Subnets.Any(static s => s.BaseAddress.AddressFamily == AddressFamily.InterNetworkV6),
            Internal = network.IsInternal,
            Options = network.Options.ToDictionary(StringComparer.Ordinal),
            IPAM = new IPAM
            {
                Driver = network.AddressDriver,

                // The engine's default IPAM driver rejects unknown options.
                Options = network.AddressDriver == SwarmDefaults.IpamDriver ? null : network.Options.ToDictionary(StringComparer.Ordinal),
                Config =
                [
                    .. network.Subnets.Select(subnet => new IPAMConfig
                    {
                        Subnet = subnet.ToString(),
                        Gateway = network.Gateways.FirstOrDefault(subnet.Contains)?.ToString() ?? "",
                    }),
                ],
            },
            Labels = new SortedDictionary<string, string>(StringComparer.Ordinal)
            {
                [ContainerLabels.Owner] = nodeId,
                [IdLabel] = network.Id,
                [SettingsLabel] = settings,
            },
        };

    private static string HashOf(ContainerNetwork network)
    {
        string text = string.Join(
            '\n',
            (string[])
                [
                    network.Driver,
                    network.AddressDriver,
                    network.IsInternal ? "internal" : "",
                    string.Join(' ', network.Subnets),
                    string.Join(' ', network.Gateways),
                    .. network.Options.OrderBy(static o => o.Key, StringComparer.Ordinal).Select(static o => $"{o.Key}={o.Value}"),
                ]
        );
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)).AsSpan(0, 8));
    }
}

/// <summary>Describes whether to reuse, create or replace an engine network.</summary>
/// <param name="Name">The name of the network in the engine.</param>
/// <param name="Create">The creation parameters, or null if the network already exists.</param>
/// <param name="Replaces">The ID of an outdated network to remove first, or null.</param>
internal sealed record EngineNetworkPlan(string Name, NetworksCreateParameters? Create = null, string? Replaces = null);
