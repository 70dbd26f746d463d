// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using Swarm.Networking.Internal;
using Swarm.Networking.Ipsec;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Links;
using Swarm.Networking.State;

namespace Swarm.Networking.Overlays;

/// <summary>
/// Computes the desired kernel state for a host's overlay networks without performing I/O. Entries for unchanged services are cached.
/// </summary>
/// <remarks>
/// Each network has a dedicated namespace (its sandbox) containing a bridge that connects the tunnel and one link per local task. The
/// bridge holds the load balancer address and the virtual IPs, so traffic to a service is always load-balanced on the calling task's host.
/// </remarks>
/// <param name="hasIpvs">Whether to use IPVS for load balancing.</param>
/// <param name="idleTimeout">The TCP idle timeout, or zero to keep the kernel's setting.</param>
internal sealed class OverlayPlan(bool hasIpvs, TimeSpan idleTimeout = default)
{
    internal const string Bridge = "br0";

    // The first source port for unencrypted tunnels. It matches the start of Linux's default ephemeral range (see ip_local_port_range and
    // RFC 6056).
    private const ushort FirstUnencryptedPort = 0x8000;

    // From Linux 5.9, a new connection that reuses a client port can be rescheduled to another task without delay (conn_reuse_mode in
    // ipvs-sysctl.rst).
    private static readonly string s_reuse = Environment.OSVersion.Version >= new Version(5, 9) ? "1" : "0";
    private readonly ConditionalWeakTable<OverlayService, KernelEntry[]> _translated = [];
    private readonly ConditionalWeakTable<OverlayService, KernelEntry[]> _direct = [];

    /// <summary>Gets the name of a network's link to the host.</summary>
    internal static string UplinkOf(OverlayNetwork network) => string.Create(CultureInfo.InvariantCulture, $"up{network.Id}");

    /// <summary>Gets the name of a network's tunnel.</summary>
    internal static string TunnelOf(OverlayNetwork network) => string.Create(CultureInfo.InvariantCulture, $"vx{network.Id}");

    /// <summary>
    /// Gets the name of a network's namespace. It includes the VNI because a network can be recreated under the same name while containers
    /// are still using the old one.
    /// </summary>
    internal static string SandboxOf(string owner, OverlayNetwork network) =>
        string.Create(CultureInfo.InvariantCulture, $"{ManagedNamespaces.PrefixOf(owner)}{network.Name}.{network.Id}");

    /// <summary>Gets the names of all namespaces in the desired state, except the host's namespace.</summary>
    internal static IReadOnlyCollection<string> NamespacesOf(HostNetworks desired) =>
        desired
            .Networks.SelectMany(n =>
                n.Endpoints.Select(static e => e.Namespace).Where(static s => s.Length > 0).Prepend(SandboxOf(desired.Owner, n))
            )
            .ToHashSet();

    /// <summary>Gets the sysctl entry that sets a minimum conntrack timeout for idle TCP connections.</summary>
    internal static IEnumerable<KernelEntry> GetTrackingTimeout(TimeSpan idleTimeout)
    {
        if (idleTimeout == default)
        {
            return [];
        }

        return
        [
            new SettingEntry("net/netfilter/nf_conntrack_tcp_timeout_established", SecondsOf(idleTimeout))
            {
                IsOptional = true,
                IsMinimum = true,
            },
        ];
    }

    /// <summary>
    /// Computes the plans for all namespaces. Sandboxes come first, because the links to the host and tasks are created there.
    /// </summary>
    internal IReadOnlyList<NamespacePlan> CreatePlans(
        HostNetworks desired,
        TaskDnsServers? names = null,
        (bool IPv4, bool IPv6) isForwardingRestricted = default
    )
    {
        var host = new HostPlan(desired, isForwardingRestricted, idleTimeout);
        var sandboxes = new List<NamespacePlan>();
        var tasks = new Dictionary<string, List<KernelEntry[]>>(StringComparer.Ordinal);
        foreach (OverlayNetwork network in desired.Networks)
        {
            sandboxes.Add(new NamespacePlan(SandboxOf(desired.Owner, network), IsOwn: true, [.. SandboxParts(host, desired, network)]));
            bool isDirect = hasIpvs && network.IsDirectReturn;
            IEnumerable<OverlayEndpoint> endpointsToConfigure = network.Endpoints.Where(e =>
                !e.IsExternal || (e.Namespace.Length > 0 && (isDirect || e.HasDnsServer))
            );
            foreach (OverlayEndpoint endpoint in endpointsToConfigure)
            {
                if (!tasks.TryGetValue(endpoint.Namespace, out List<KernelEntry[]>? parts))
                {
                    parts = [];
                    tasks.Add(endpoint.Namespace, parts);
                }

                parts.Add([
                    .. endpoint.IsExternal ? [] : TaskEntries(desired, network, endpoint),
                    .. isDirect ? DirectReturnEntries(network, endpoint) : [],
                ]);
            }
        }

        foreach ((string task, List<KernelEntry[]> parts) in tasks)
        {
            parts.Add([.. names?.RulesFor(task) ?? []]);
        }

        return
        [
            .. sandboxes,
            new NamespacePlan(
                "",
                IsOwn: false,
                [
                    [.. host.Entries],
                ]
            ),
            .. tasks.Select(static t => new NamespacePlan(t.Key, false, t.Value)),
        ];
    }

    /// <summary>Derives a MAC address from a task's IP addresses. Every host gets the same result, regardless of address order.</summary>
    internal static PhysicalAddress LinkAddressOf(IReadOnlyList<IPAddress> addresses)
    {
        // The first byte marks a locally administered address. The last four bytes are unique within a network.
        byte[] bytes = (
            addresses.FirstOrDefault(static a => a.AddressFamily == AddressFamily.InterNetwork) ?? addresses[0]
        ).GetAddressBytes();
        return new PhysicalAddress([2, (byte)(bytes.Length == 4 ? 0x42 : 0x46), .. bytes[^4..]]);
    }

    // Leave an external endpoint's namespace out of the hash: it may be set later, and the bridge port name must stay stable.
    internal static string PortOf(OverlayEndpoint endpoint) =>
        "p"
        + Convert.ToHexStringLower(
            SHA256.HashData(Encoding.UTF8.GetBytes($"{(endpoint.IsExternal ? "" : endpoint.Namespace)} {endpoint.Interface}")).AsSpan(0, 7)
        );

    private static IEnumerable<KernelEntry> TaskEntries(HostNetworks desired, OverlayNetwork network, OverlayEndpoint endpoint)
    {
        yield return new LinkEntry(endpoint.Interface, "veth", network.LinkMtuFor(desired.Address), LinkAddressOf(endpoint.Addresses), "")
        {
            FirstEnd = (SandboxOf(desired.Owner, network), PortOf(endpoint)),
        };
        yield return new SettingEntry($"net/ipv6/conf/{endpoint.Interface}/accept_redirects", "0") { IsOptional = true };
        foreach (IPAddress address in endpoint.Addresses)
        {
            yield return new AddressEntry(endpoint.Interface, address, network.SubnetOf(address).PrefixLength);
            if (
                endpoint.IsDefaultRoute
                && network.BalancerAddresses.FirstOrDefault(b => b.AddressFamily == address.AddressFamily) is { } gateway
            )
            {
                yield return new RouteEntry(SandboxRules.DefaultDestination(address), gateway, endpoint.Interface);
            }
        }
    }

    // With DSR, a task holds the virtual IPs on its loopback interface and must not answer ARP requests for them.
    private static IEnumerable<KernelEntry> DirectReturnEntries(OverlayNetwork network, OverlayEndpoint endpoint)
    {
        bool serves = false;
        foreach (OverlayService service in network.Services.Where(s => s.Backends.Any(b => b.Addresses.Any(endpoint.Addresses.Contains))))
        {
            foreach (IPAddress address in service.VirtualAddresses)
            {
                serves = true;
                yield return new AddressEntry("lo", address, address.AddressFamily == AddressFamily.InterNetworkV6 ? 128 : 32);
            }
        }

        if (serves)
        {
            // An external runtime may rename the interface.
            string link = endpoint.IsExternal ? "all" : endpoint.Interface;
            yield return new SettingEntry($"net/ipv4/conf/{link}/arp_ignore", "1");
            yield return new SettingEntry($"net/ipv4/conf/{link}/arp_announce", "2");
        }
    }

    private static string SecondsOf(TimeSpan time) => ((long)time.TotalSeconds).ToString(CultureInfo.InvariantCulture);

    private IEnumerable<KernelEntry[]> SandboxParts(HostPlan host, HostNetworks desired, OverlayNetwork network)
    {
        yield return
        [
            .. Links(desired, network),
            .. host.Connect(network),
            .. SandboxRules.CreateEntries(network, hasIpvs, host),
            .. Settings(network),
        ];
        yield return SpoofingRules.AddTo([.. ClientAddressRules.RedirectFrames(network)], network);
        foreach (OverlayService service in network.Services)
        {
            yield return (network.IsDirectReturn ? _direct : _translated).GetValue(service, s =>
                [.. ServiceEntries(s, network.IsDirectReturn)]
            );
        }
    }

    private IEnumerable<KernelEntry> Settings(OverlayNetwork network)
    {
        yield return new SettingEntry("net/ipv4/ip_forward", "1");
        if (network.BalancerAddresses.Any(static a => a.AddressFamily == AddressFamily.InterNetworkV6))
        {
            yield return new SettingEntry("net/ipv6/conf/all/forwarding", "1");
        }

        // Service traffic enters and leaves through the same bridge, which would trigger ICMP redirects that send clients straight to a
        // task that doesn't own the virtual IP. IPv6 has no equivalent sysctl, so task interfaces ignore redirects instead.
        yield return new SettingEntry("net/ipv4/conf/all/send_redirects", "0");
        yield return new SettingEntry($"net/ipv4/conf/{Bridge}/send_redirects", "0");

        // Keep purely bridged frames out of the firewall.
        yield return new SettingEntry("net/bridge/bridge-nf-call-iptables", "0") { IsOptional = true };
        yield return new SettingEntry("net/bridge/bridge-nf-call-ip6tables", "0") { IsOptional = true };
        foreach (KernelEntry timeout in GetTrackingTimeout(idleTimeout))
        {
            yield return timeout;
        }

        if (hasIpvs)
        {
            if (idleTimeout != default)
            {
                yield return new IpvsTimeoutEntry(TimeSpan.FromSeconds(Math.Floor(idleTimeout.TotalSeconds)));
            }

            // NAT requires conntrack. The expire settings close connections to removed destinations and move persistent clients to another
            // destination.
            yield return new SettingEntry("net/ipv4/vs/conntrack", "1");
            yield return new SettingEntry("net/ipv4/vs/conn_reuse_mode", s_reuse);
            yield return new SettingEntry("net/ipv4/vs/expire_nodest_conn", "1");
            yield return new SettingEntry("net/ipv4/vs/expire_quiescent_template", "1");
        }
    }

    private static IEnumerable<KernelEntry> Links(HostNetworks desired, OverlayNetwork network)
    {
        int mtu = network.LinkMtuFor(desired.Address);
        yield return new LinkEntry(Bridge, "bridge", mtu, LinkAddressOf(network.BalancerAddresses), "") { Definition = new BridgeLink() };
        foreach (IPAddress address in network.BalancerAddresses)
        {
            yield return new AddressEntry(Bridge, address, network.SubnetOf(address).PrefixLength);
        }

        foreach (OverlayEndpoint endpoint in network.Endpoints)
        {
            yield return new LinkEntry(PortOf(endpoint), "veth", mtu, null, Bridge)
            {
                Definition = endpoint.IsExternal
                    ? new VethLink(endpoint.Interface) { PeerMtu = mtu, PeerAddress = endpoint.LinkAddress }
                    : new VethLink(endpoint.Interface),
                PeerNamespace = endpoint.IsExternal ? "" : endpoint.Namespace,
                HasExternalPeer = endpoint.IsExternal,
            };
        }

        if (!network.HasTunnel)
        {
            yield break;
        }

        string tunnel = TunnelOf(network);
        var definition = new VxlanLink(network.Id)
        {
            Port = desired.TunnelPort,
            LocalAddress = desired.Address,
            FirstSourcePort = network.IsEncrypted ? VxlanEncryption.FirstSourcePort : FirstUnencryptedPort,
            EndOfSourcePorts = network.IsEncrypted ? ushort.MaxValue : VxlanEncryption.FirstSourcePort,
        };
        yield return new LinkEntry(tunnel, "vxlan", mtu, null, Bridge)
        {
            Definition = definition,
            Tunnel = definition,
            IsCreatedInHost = true,
        };
        foreach (OverlayPeer peer in network.Peers)
        {
            PhysicalAddress at = LinkAddressOf(peer.Addresses);
            yield return new ForwardingEntry(tunnel, at, peer.Host);
            foreach (IPAddress address in peer.Addresses)
            {
                yield return new NeighborEntry(tunnel, address, at);
            }
        }
    }

    private IEnumerable<KernelEntry> ServiceEntries(OverlayService service, bool isDirect)
    {
        foreach (IPAddress server in hasIpvs ? [] : service.Backends.SelectMany(static b => b.Addresses))
        {
            yield return new BackendEntry(service.Name, server);
        }

        foreach (IPAddress virtualAddress in service.VirtualAddresses)
        {
            bool isIPv6 = virtualAddress.AddressFamily == AddressFamily.InterNetworkV6;
            yield return new AddressEntry(Bridge, virtualAddress, isIPv6 ? 128 : 32);
            if (hasIpvs)
            {
                var serviceKey = IpvsServiceKey.ByMark(MarkOf(virtualAddress), virtualAddress.AddressFamily);
                foreach (KernelEntry entry in IpvsEntries(service, serviceKey, 0, isDirect))
                {
                    yield return entry;
                }
            }
        }
    }

    /// <summary>
    /// Gets the firewall mark for packets to a virtual IP. To avoid storing a mapping, the mark is the IPv4 address itself, or the last 32
    /// bits of an IPv6 address with the top bit set. These marks are always higher than published port marks
    /// (<see cref="PublishedPortForwarding.MarkOf"/>).
    /// </summary>
    internal static uint MarkOf(IPAddress virtualAddress)
    {
        byte[] bytes = virtualAddress.GetAddressBytes();
        uint mark = BinaryPrimitives.ReadUInt32BigEndian(bytes.AsSpan(bytes.Length - 4));
        return bytes.Length == 4 ? mark : mark | 0x80000000;
    }

    internal static IEnumerable<KernelEntry> IpvsEntries(OverlayService service, IpvsServiceKey key, ushort port, bool isDirect)
    {
        // Always use wrr, which handles any weights, because the kernel rejects new connections while switching schedulers.
        yield return new ServiceEntry(new IpvsService(key) { Scheduler = "wrr", Persistence = service.Persistence });
        IEnumerable<(IPAddress Address, int Weight)> destinations = service
            .Backends.SelectMany(static b => b.Addresses.Select(a => (Address: a, b.Weight)))
            .Where(b => b.Address.AddressFamily == key.Family);
        foreach ((IPAddress address, int weight) in destinations)
        {
            yield return new DestinationEntry(
                key,
                new IpvsDestination(address, port)
                {
                    Weight = weight,
                    Forwarding = isDirect ? IpvsForwarding.DirectRoute : IpvsForwarding.Masquerade,
                }
            );
        }
    }
}
