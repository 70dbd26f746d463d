// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Dns;
using Swarm.Networking.Internal;
using Swarm.Networking.Ipsec;

namespace Swarm.Networking.Overlays;

/// <summary>
/// One host's view of a multi-host overlay network. Tasks on the network can reach each other and its services across hosts.
/// </summary>
/// <param name="Name">
/// The network name, which must be the same on all hosts but need not be unique. It can contain letters, digits, <c>_</c>, <c>.</c> and
/// <c>-</c>.
/// </param>
/// <param name="Id">The VXLAN network identifier (VNI), from 1 to 16,777,215. It must be the same on all hosts.</param>
/// <param name="Subnets">An IPv4 subnet, an IPv6 subnet, or one of each.</param>
/// <param name="BalancerAddresses">
/// This host's load balancer addresses, one per subnet, used as the source of load-balanced connections. Other hosts must list them as an
/// <see cref="OverlayPeer"/>.
/// </param>
public sealed record OverlayNetwork(string Name, uint Id, IReadOnlyList<IPNetwork> Subnets, IReadOnlyList<IPAddress> BalancerAddresses)
{
    /// <summary>
    /// Gets the MTU, from 576 to 65,485 bytes and at least 50 below the underlay MTU. The default is 1,450. It is automatically reduced by
    /// 26 bytes for encryption and 20 for an IPv6 underlay. IPv6 subnets need at least 1,280 after these reductions.
    /// </summary>
    public int Mtu { get; init; } = 1450;

    /// <summary>
    /// Gets whether traffic between hosts is encrypted with IPsec using <see cref="HostNetworks.Keys"/>. If so, unencrypted inbound packets
    /// are dropped. Must be the same on all hosts. The default is false.
    /// </summary>
    public bool IsEncrypted { get; init; }

    /// <summary>
    /// Gets whether to use direct server return (DSR). DSR is faster and preserves client addresses, but a task that calls its own service
    /// always reaches itself. Falls back to NAT without IPVS. The default is false.
    /// </summary>
    public bool IsDirectReturn { get; init; }

    /// <summary>
    /// Gets whether tasks can reach other networks through the host. The default is false, but publishing a port creates the uplink
    /// automatically.
    /// </summary>
    public bool HasUplink { get; init; }

    /// <summary>The tasks on this host that are connected to the network.</summary>
    public IReadOnlyList<OverlayEndpoint> Endpoints { get; init; } = [];

    /// <summary>The tasks and balancers on other hosts.</summary>
    public IReadOnlyList<OverlayPeer> Peers { get; init; } = [];

    /// <summary>The services in the network, with their tasks on all hosts.</summary>
    public IReadOnlyList<OverlayService> Services { get; init; } = [];

    /// <summary>
    /// Gets whether the network's services and tasks can be resolved through DNS. Set this to false for a network that only carries
    /// published port traffic. The default is true.
    /// </summary>
    public bool HasNames { get; init; } = true;

    /// <summary>
    /// Gets additional DNS names for tasks and containers on any host. Services and their <see cref="OverlayService.Backends"/> are
    /// included automatically. The default is empty.
    /// </summary>
    public IReadOnlyList<DnsTask> Names { get; init; } = [];

    /// <summary>
    /// Gets the external DNS servers whose queries the load balancer intercepts, so that tasks configured to use them can still resolve
    /// this network's names. Requires <see cref="HostNetworkingOptions.Dns"/> and a route from the task through the load balancer. The
    /// default is empty.
    /// </summary>
    public IReadOnlyList<IPAddress> CapturedDnsServers { get; init; } = [];

    /// <summary>Gets the service ports published on this host.</summary>
    public IReadOnlyList<PublishedPort> Ports { get; init; } = [];

    /// <summary>
    /// Gets the settings for preserving client addresses on <see cref="Ports"/> across hosts, or null if tasks see the load balancer's
    /// address instead. Ignored on hosts that report a <see cref="HostNetworking.ClientAddressProblem"/>.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ClientAddressPreservation? ClientAddressPreservation { get; init; }

    /// <summary>Gets whether a veth pair connects the network to the host.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsLinkedToHost => HasUplink || Ports.Count > 0;

    /// <summary>
    /// Whether the network has a tunnel to other hosts. The tunnel is omitted if its required encryption could not be set up.
    /// </summary>
    internal bool HasTunnel { get; init; } = true;

    /// <summary>Gets the index of the network's four-address subnet in the uplink range. Consecutive VNIs get distinct indexes.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public uint GetUplinkSlot(IPNetwork uplinks) => Id % (1u << (30 - uplinks.PrefixLength));

    /// <summary>Gets the link MTU after subtracting encryption and IPv6 overhead.</summary>
    internal int LinkMtuFor(IPAddress host) =>
        Mtu - (IsEncrypted ? VxlanEncryption.Overhead : 0) - (host.AddressFamily == AddressFamily.InterNetworkV6 ? 20 : 0);

    /// <summary>Gets the subnet that contains an address.</summary>
    internal IPNetwork SubnetOf(IPAddress address) => Subnets.FirstOrDefault(s => s.Contains(address));
}
