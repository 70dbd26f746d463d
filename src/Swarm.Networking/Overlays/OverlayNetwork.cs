// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Dns;
using Swarm.Networking.Internal;
using Swarm.Networking.Ipsec;

namespace Swarm.Networking.Overlays;

/// <summary>
/// An overlay network across several hosts, from the view of one host. Its tasks can reach each other and the services of the network on
/// all hosts.
/// </summary>
/// <param name="Name">
/// The name, which must be the same on all hosts. Allowed are letters, digits, <c>_</c>, <c>.</c> and <c>-</c>. Two networks can have the same
/// name.
/// </param>
/// <param name="Id">The number of the network in the tunnels (VNI), which must be the same on all hosts: 1 to 16,777,215.</param>
/// <param name="Subnets">The address ranges: one IPv4 range, one IPv6 range, or one of each.</param>
/// <param name="BalancerAddresses">
/// The addresses of this host's balancer, one in each range. Balanced connections come from these addresses. Other hosts must have them as
/// an <see cref="OverlayPeer"/>.
/// </param>
public sealed record OverlayNetwork(string Name, uint Id, IReadOnlyList<IPNetwork> Subnets, IReadOnlyList<IPAddress> BalancerAddresses)
{
    /// <summary>
    /// The MTU in bytes, 576 to 65,485. IPv6 subnets need at least 1,280. Default: 1,450.
    /// It must be at least 50 bytes smaller than the MTU between the hosts. Encrypted
    /// networks automatically use 26 bytes less. Networks between hosts with IPv6 addresses automatically use 20 bytes less.
    /// </summary>
    public int Mtu { get; init; } = 1450;

    /// <summary>
    /// Whether traffic to other hosts is encrypted with IPsec and <see cref="HostNetworks.Keys"/>. Incoming packets without encryption are
    /// dropped. Must be the same on all hosts. Default: false.
    /// </summary>
    public bool IsEncrypted { get; init; }

    /// <summary>
    /// Whether tasks reply directly to clients (DSR). This is faster, and tasks see the addresses of clients. But a task that calls its own
    /// service always reaches itself. Needs IPVS. Without IPVS, addresses are translated. Default: false.
    /// </summary>
    public bool IsDirectReturn { get; init; }

    /// <summary>
    /// Whether tasks can reach other networks through the host. Default: false. Published ports use the same link, but create it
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
    /// Whether the tasks of the network can resolve the names of its services and tasks. Use false for a network that only transports
    /// connections to published ports. Default: true.
    /// </summary>
    public bool HasNames { get; init; } = true;

    /// <summary>
    /// Additional DNS names of tasks and containers in the network, on all hosts. The names of services and of their
    /// <see cref="OverlayService.Backends"/> are always available. Default: none.
    /// </summary>
    public IReadOnlyList<DnsTask> Names { get; init; } = [];

    /// <summary>
    /// DNS servers outside of the network that some tasks use. The balancer handles DNS queries to them itself, so these tasks also find the
    /// names of the network. Needs <see cref="HostNetworkingOptions.Dns"/>, and a route to the balancer in the task. Default: none.
    /// </summary>
    public IReadOnlyList<IPAddress> CapturedDnsServers { get; init; } = [];

    /// <summary>The ports of this host that lead to services.</summary>
    public IReadOnlyList<PublishedPort> Ports { get; init; } = [];

    /// <summary>
    /// The settings with which tasks on all hosts see the addresses of the clients of <see cref="Ports"/>. Null if they see the balancer's
    /// address. Ignored on a host with a <see cref="HostNetworking.ClientAddressProblem"/>.
    /// </summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public KeptAddresses? KeptAddresses { get; init; }

    /// <summary>Whether the network has a pair of links to the host.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsLinkedToHost => HasUplink || Ports.Count > 0;

    /// <summary>Whether the network has a tunnel to other hosts. False if the tunnel must be encrypted, but encryption failed.</summary>
    internal bool HasTunnel { get; init; } = true;

    /// <summary>Gets the MTU of the links, which is smaller if more headers are necessary.</summary>
    internal int LinkMtuFor(IPAddress host) =>
        Mtu - (IsEncrypted ? VxlanEncryption.Overhead : 0) - (host.AddressFamily == AddressFamily.InterNetworkV6 ? 20 : 0);

    /// <summary>Gets the range that contains an address.</summary>
    internal IPNetwork SubnetOf(IPAddress address) => Subnets.FirstOrDefault(s => s.Contains(address));
}
