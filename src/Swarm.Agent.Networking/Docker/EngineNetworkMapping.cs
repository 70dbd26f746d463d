// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Networking;

/// <summary>Pure functions that map cluster networks to Docker networks.</summary>
internal static class EngineNetworkMapping
{
    /// <summary>
    /// Determines whether user-started containers can join a network. An IPv4 subnet is required, because older engines request an IPv4
    /// address for every container.
    /// </summary>
    public static bool IsAttachable(Network network) =>
        network.Spec is { Attachable: true }
        && !network.IsIngress()
        && !network.IsNodeLocal()
        && network.GetSubnets().Any(static s => s.BaseAddress.AddressFamily == AddressFamily.InterNetwork);

    /// <summary>
    /// Gets a container's default gateways. Published ports can preserve client addresses, in which case replies must leave through the
    /// ingress network.
    /// </summary>
    /// <param name="network">The network that the container is joining.</param>
    /// <param name="hasEnginePorts">
    /// Whether the engine publishes any of the container's ports, which it does only when it provides external connectivity.
    /// </param>
    /// <returns>The load balancer addresses, or an empty list if the engine provides external connectivity.</returns>
    public static IReadOnlyList<IPAddress> GetGateways(NodeNetwork network, bool hasEnginePorts) =>
        network.Network.IsIngress() && !hasEnginePorts
            ? [.. network.BalancerAddresses.Select(NetworkObjects.ParseAddress).OfType<IPAddress>()]
            : [];

    /// <summary>Creates the Docker network settings. Only the addresses and DNS servers vary by container.</summary>
    public static ContainerNetwork Create(string driver, NodeNetwork network, IReadOnlyList<IPAddress> addresses)
    {
        Network definition = network.Network;
        string name = definition.Spec?.Annotations?.Name is { Length: > 0 } given ? given : definition.Id;
        bool isAttachable = IsAttachable(definition);
        return new ContainerNetwork(definition.Id, name, driver, definition.GetSubnets())
        {
            // Any other IPAM driver would assign addresses without consulting the managers. Use ours only for attachable networks, because
            // it makes engine startup depend on the plugin.
            AddressDriver = isAttachable ? driver : SwarmDefaults.IpamDriver,
            Gateways = [.. (definition.Ipam?.Configs ?? []).Select(static c => NetworkObjects.ParseAddress(c.Gateway)).OfType<IPAddress>()],
            Options = new SortedDictionary<string, string>(StringComparer.Ordinal) { [DockerNetworkDriver.NetworkOption] = definition.Id },
            IsInternal = definition.Spec is { Internal: true },
            IsAttachable = isAttachable,
            Addresses = addresses,

            // The ingress network has no service discovery.
            DnsServers = definition.IsIngress()
                ? []
                : [.. network.BalancerAddresses.Select(NetworkObjects.ParseAddress).OfType<IPAddress>()],
        };
    }
}
