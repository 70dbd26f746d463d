// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Networking;

/// <summary>Converts networks of the cluster to networks of the engine. Pure functions.</summary>
internal static class EngineNetworkMapping
{
    /// <summary>
    /// Gets whether users can join a network with their own containers. Older engines request an IPv4 address for each container, so the
    /// network needs an IPv4 range.
    /// </summary>
    public static bool IsAttachable(Network network) =>
        network.Spec is { Attachable: true }
        && !network.IsIngress()
        && !network.IsNodeLocal()
        && network.GetSubnets().Any(static s => s.BaseAddress.AddressFamily == AddressFamily.InterNetwork);

    /// <summary>
    /// Gets the way of a container to the outside. Services can publish ports without translation of the clients' addresses. Then the replies
    /// must leave through the network for published ports.
    /// </summary>
    /// <param name="network">The network of the node.</param>
    /// <param name="hasEnginePorts">
    /// Whether the engine itself publishes ports of the container. It does this only if it connects the container to the outside.
    /// </param>
    /// <returns>The addresses of the balancer. Empty if the engine connects the container to the outside.</returns>
    public static IReadOnlyList<IPAddress> GetGateways(NodeNetwork network, bool hasEnginePorts) =>
        network.Network.IsIngress() && !hasEnginePorts
            ? [.. network.BalancerAddresses.Select(NetworkObjects.ParseAddress).OfType<IPAddress>()]
            : [];

    /// <summary>Creates the settings for the engine. They are the same for all containers, except addresses and DNS servers.</summary>
    public static ContainerNetwork Create(string driver, NodeNetwork network, IReadOnlyList<IPAddress> addresses)
    {
        Network definition = network.Network;
        string name = definition.Spec?.Annotations?.Name is { Length: > 0 } given ? given : definition.Id;
        bool isAttachable = IsAttachable(definition);
        return new ContainerNetwork(definition.Id, name, driver, definition.GetSubnets())
        {
            // With another address driver, the engine would select addresses without the managers. But it needs this driver to start, so
            // other networks do not use it.
            AddressDriver = isAttachable ? driver : SwarmDefaults.IpamDriver,
            Gateways = [.. (definition.Ipam?.Configs ?? []).Select(static c => NetworkObjects.ParseAddress(c.Gateway)).OfType<IPAddress>()],
            Options = new SortedDictionary<string, string>(StringComparer.Ordinal) { [DockerNetworkDriver.NetworkOption] = definition.Id },
            IsInternal = definition.Spec is { Internal: true },
            IsAttachable = isAttachable,
            Addresses = addresses,

            // Names of services do not belong to the network for published ports.
            DnsServers = definition.IsIngress()
                ? []
                : [.. network.BalancerAddresses.Select(NetworkObjects.ParseAddress).OfType<IPAddress>()],
        };
    }
}
