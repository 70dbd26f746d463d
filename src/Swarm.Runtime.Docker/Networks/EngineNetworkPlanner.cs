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

/// <summary>Decides whether a network must be created in the engine. Pure functions.</summary>
internal static class EngineNetworkPlanner
{
    public const string IdLabel = NetworkObjects.EngineNetworkLabel;

    /// <summary>The label with a hash of the settings. Engines cannot change the settings of a network.</summary>
    public const string SettingsLabel = "swarm.ext.v1.network.settings";

    /// <summary>
    /// The label of a network that has a second name because of a network of somebody else. It contains the right name. Users can have the
    /// second name in their scripts, so the network stays when the right name is free.
    /// </summary>
    public const string RenamedLabel = "swarm.ext.v1.network.renamed";

    /// <summary>Creates the plan for one network.</summary>
    /// <param name="nodeId">The node that owns the network.</param>
    /// <param name="existing">All networks of the engine.</param>
    /// <param name="inUse">The ids of networks that cannot be replaced, because containers use them.</param>
    /// <exception cref="TaskControllerException">Fatal: the engine has other networks with the same name, or lacks settings.</exception>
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

        // Users of the engine can have a network with the same name. Tasks do not need the name, so they use a second one. Engines cannot
        // rename it. So users get another network as soon as the name is free, and both belong to the same network of the cluster.
        string second = $"{network.Name}-{(network.Definition is null ? network.Driver : nodeId)}";
        bool isRenamed = false;
        foreach (string name in (string[])[network.Name, second])
        {
            if (name == found?.Name)
            {
                return new EngineNetworkPlan(name);
            }

            NetworkResponse other = existing.FirstOrDefault(e => e.Name == name);

            // The node has another id in each cluster, but its driver always has the same name. Users and other clusters also use the
            // engine's built-in drivers.
            bool isOfNode =
                other is not null
                && (
                    IsOwn(other, nodeId)
                    || (other.Driver == network.Driver && (network.Definition is null || LabelOf(other, IdLabel) == network.Id))
                );
            if (other is null || (isOfNode && !inUse.Contains(other.ID)))
            {
                NetworksCreateParameters create = CreateParameters(network, name, nodeId, HashOf(network));
                if (network.Definition is { } definition)
                {
                    LocalNetworks.Complete(create, definition, existing);
                }
                else if (FindOverlapping(create, existing).Any(e => IsOfAnotherNode(e, network.Driver)))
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
    /// Finds the network in the engine. If the engine has it twice, users get the one with the right name. Tasks get the other one, because
    /// their containers can already be in it. Returns null if the engine does not have the network with the same settings.
    /// </summary>
    public static NetworkResponse Find(ContainerNetwork network, string nodeId, IReadOnlyCollection<NetworkResponse> existing)
    {
        string settings = HashOf(network);
        return existing
            .Where(e => IsOwn(e, nodeId) && LabelOf(e, IdLabel) == network.Id && LabelOf(e, SettingsLabel) == settings)
            .OrderByDescending(e => (e.Name == network.Name) == NeedsName(network))
            .FirstOrDefault();
    }

    /// <summary>Gets whether a node created a network under its current id.</summary>
    public static bool IsOwn(NetworkResponse network, string nodeId) => LabelOf(network, ContainerLabels.Owner) == nodeId;

    /// <summary>Gets whether users can have attached containers to a network of the engine.</summary>
    /// <param name="network">The network of the engine.</param>
    /// <param name="nodeId">The node that owns the networks.</param>
    /// <param name="attachable">The names in the engine by the ids of the network objects that users can attach containers to.</param>
    public static bool IsAttachable(NetworkResponse network, string nodeId, IReadOnlyDictionary<string, string> attachable) =>
        IsOwn(network, nodeId) && attachable.ContainsKey(LabelOf(network, IdLabel) ?? "");

    /// <summary>Gets whether a network stays while no container uses it, because users can attach new containers to it.</summary>
    /// <param name="network">The network of the engine.</param>
    /// <param name="nodeId">The node that owns the networks.</param>
    /// <param name="attachable">
    /// The names in the engine by the ids of the network objects that users can attach containers to. A name is empty if the engine rejected
    /// the network. Then users need the existing one.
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

    /// <summary>Finds the networks that share addresses with a new one.</summary>
    public static IEnumerable<NetworkResponse> FindOverlapping(NetworksCreateParameters create, IEnumerable<NetworkResponse> existing) =>
        existing.Where(e => !e.ConfigOnly && GetSubnets(e.IPAM).Any(taken => GetSubnets(create.IPAM).Any(s => IpRanges.Overlap(s, taken))));

    private static bool IsOfAnotherNode(NetworkResponse network, string driver) =>
        network.Driver != driver && network.Driver?.StartsWith(ContainerNetwork.DriverPrefix, StringComparison.Ordinal) == true;

    // Users select a network by its name. Their containers have no addresses yet. The driver of the node assigns them, so the engine accepts
    // two networks with the same addresses.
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

                // The engine's own address driver rejects unknown options.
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

/// <summary>The way in which an engine gets a network.</summary>
/// <param name="Name">The name of the network in the engine.</param>
/// <param name="Create">The parameters for a new network. Null if the engine has the network already.</param>
/// <param name="Replaces">The id of an old network that must be removed first. Null for none.</param>
internal sealed record EngineNetworkPlan(string Name, NetworksCreateParameters? Create = null, string? Replaces = null);
