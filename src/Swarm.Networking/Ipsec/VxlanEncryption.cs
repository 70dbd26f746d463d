// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Firewall;
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Ipsec;

/// <summary>
/// The desired encryption settings for VXLAN traffic between hosts, which <see cref="Apply(IpsecClient)"/> programs into the kernel. No
/// negotiation is needed, because hosts share their keys and derive everything else from their addresses. The wire format matches Docker
/// Engine's encrypted overlay networks.
/// </summary>
/// <remarks>
/// <para>
/// To rotate a key without packet loss, append the new key, move it to the front, and then remove the old key. Complete each step on all
/// hosts before starting the next.
/// </para>
/// <para>
/// Packets are selected for encryption by source port, so firewall changes cannot disable it. Encrypted tunnels must use ports from
/// <see cref="FirstSourcePort"/> up (see <see cref="Links.VxlanLink.FirstSourcePort"/>), which lie above the default ephemeral range, and
/// other tunnels must use lower ports. Packets to hosts that are not peers are dropped. Firewall rules are needed only to drop unencrypted
/// inbound packets; see <see cref="CreateFirewallTable"/>.
/// </para>
/// <para>
/// Replay protection is disabled (<see cref="SecurityAssociation.ReplayWindow"/> is 0) because a restarted host begins again at sequence
/// number 1 with the same keys, and a replay window could reject its packets for hours.
/// </para>
/// </remarks>
/// <param name="Host">This host's address as seen by its peers.</param>
/// <param name="Peers">The peer addresses, in the same address family.</param>
/// <param name="Keys">
/// The shared keys. The first is used to encrypt, and any can decrypt. If there are none, packets that require encryption are dropped.
/// </param>
internal sealed record VxlanEncryption(IPAddress Host, IReadOnlyCollection<IPAddress> Peers, IReadOnlyList<VxlanKey> Keys)
{
    /// <summary>
    /// The number of bytes to subtract from an encrypted tunnel's MTU to avoid fragmentation. Assumes that the link MTU is a multiple of
    /// four, such as 1500.
    /// </summary>
    public const int Overhead = 26;

    /// <summary>The source port at or above which packets are encrypted.</summary>
    public const ushort FirstSourcePort = 0xf000;

    // Replace an association halfway through its sequence numbers, leaving enough headroom to last until the next Apply call.
    private const uint MaxSequence = uint.MaxValue / 2;
    private const int NoSuchAssociation = 3;
    private const int NoSuchPolicy = 2;

    /// <summary>The VXLAN UDP port. The default is 4789.</summary>
    public ushort Port { get; init; } = 4789;

    /// <summary>
    /// The request ID for the associations and policies that <see cref="Apply(IpsecClient)"/> creates. Any others with this ID are removed,
    /// so no other software on this host may use it. It need not match across hosts. The default is 0x0E5B0E5B.
    /// </summary>
    public uint RequestId { get; init; } = 0x0E5B0E5B;

    /// <summary>
    /// Computes the SPI for traffic from one host to another as the 32-bit FNV-1a hash of the source (16 bytes, IPv4 as ::ffff:a.b.c.d),
    /// key tag (4 bytes, big-endian) and destination (16 bytes).
    /// </summary>
    /// <param name="source">The host that encrypts.</param>
    /// <param name="destination">The host that decrypts.</param>
    /// <param name="tag">The key tag.</param>
    /// <returns>The SPI, which is the same on both hosts.</returns>
    public static uint GetSpi(IPAddress source, IPAddress destination, uint tag)
    {
        Span<byte> text = stackalloc byte[36];
        source.MapToIPv6().TryWriteBytes(text, out _);
        BinaryPrimitives.WriteUInt32BigEndian(text[16..], tag);
        destination.MapToIPv6().TryWriteBytes(text[20..], out _);
        uint hash = 2166136261;
        foreach (byte b in text)
        {
            hash = unchecked((hash ^ b) * 16777619);
        }

        return hash;
    }

    /// <summary>
    /// Gets the desired associations, one per peer, key and direction. Old keys are included so that in-flight packets survive a key
    /// rotation.
    /// </summary>
    /// <returns>The associations, unique by destination and SPI.</returns>
    public IReadOnlyList<SecurityAssociation> GetAssociations()
    {
        // Inbound SPIs from two peers can collide. With the same key, one association serves both, since the receiver ignores the source.
        // With different keys, the earlier key wins. Sort the peers to keep the result deterministic.
        var all = new OrderedDictionary<(IPAddress Destination, uint Spi), SecurityAssociation>();
        IPAddress[] peers = [.. Peers.OrderBy(static p => p.ToString(), StringComparer.Ordinal)];
        foreach (VxlanKey key in Keys)
        {
            foreach (IPAddress peer in peers)
            {
                foreach ((IPAddress from, IPAddress to) in new[] { (Host, peer), (peer, Host) })
                {
                    uint spi = GetSpi(from, to, key.Tag);
                    all.TryAdd(
                        (to, spi),
                        new SecurityAssociation(from, to, spi, RequestId, new EspKey(key.Value.Span, spi)) { IcvBytes = 8 }
                    );
                }
            }
        }

        return [.. all.Values];
    }

    /// <summary>Gets the desired policies: encrypt packets to peers with the first key, and drop packets to other hosts.</summary>
    /// <returns>One policy for each peer, and one for all other hosts.</returns>
    public IReadOnlyList<IpsecPolicy> GetPolicies()
    {
        (int bits, IPAddress any) = Host.AddressFamily == AddressFamily.InterNetworkV6 ? (128, IPAddress.IPv6Any) : (32, IPAddress.Any);
        var rest = new IpsecPolicy(IpsecDirection.Out, new IPNetwork(any, 0), new IPNetwork(any, 0))
        {
            Protocol = ProtocolType.Udp,
            DestinationPort = Port,
            SourcePort = FirstSourcePort,
            SourcePortMask = FirstSourcePort,
            Priority = 2,
            Blocks = true,
        };
        IEnumerable<IPAddress> peers = Keys.Count == 0 ? [] : Peers.Distinct();
        return
        [
            .. peers.Select(peer =>
                rest with
                {
                    Source = new IPNetwork(Host, bits),
                    Destination = new IPNetwork(peer, bits),
                    Priority = 1,
                    Template = new IpsecTemplate(Host, peer, RequestId, GetSpi(Host, peer, Keys[0].Tag)),
                    Blocks = false,
                }
            ),
            rest,
        ];
    }

    /// <summary>
    /// Creates nftables rules that drop unencrypted inbound packets for the given networks. Apply them before bringing the tunnels up.
    /// Other software cannot override the drop, even through iptables.
    /// </summary>
    /// <param name="name">The table name, which no other software may use.</param>
    /// <param name="networks">The VNIs of the encrypted networks (<see cref="Links.VxlanLink.NetworkId"/>).</param>
    public NftTable CreateFirewallTable(string name, IEnumerable<uint> networks)
    {
        // The VNI follows the 8-byte UDP header and 4 bytes of flags. IPv6 packets can reach this hook fragmented, with the VNI in the
        // second fragment, so add an always-true conntrack match to force reassembly.
        bool isIPv6 = Host.AddressFamily == AddressFamily.InterNetworkV6;
        string joined = isIPv6 ? "ct state invalid,established,related,new,untracked " : "";
        return new NftTable(
            isIPv6 ? NftFamily.IPv6 : NftFamily.IPv4,
            name,
            [
                new NftChain(
                    "input",
                    [
                        .. networks.Select(id =>
                            string.Create(CultureInfo.InvariantCulture, $"udp dport {Port} @th,96,24 {id} meta ipsec missing {joined}drop")
                        ),
                    ]
                )
                {
                    Hook = new NftHook("filter", "input", 0),
                },
            ]
        );
    }

    /// <summary>
    /// The iptables equivalent of <see cref="CreateFirewallTable"/>, for hosts without nftables. Requires the <c>u32</c> and <c>policy</c>
    /// match modules.
    /// </summary>
    /// <param name="prefix">The prefix of the <see cref="IptablesClient"/> that applies the rules.</param>
    /// <param name="networks">The VNIs of the encrypted networks (<see cref="Links.VxlanLink.NetworkId"/>).</param>
    /// <returns>
    /// A chain for the <c>filter</c> table. Apply it with <c>ip6tables</c> if the host address is IPv6, or <c>iptables</c> otherwise.
    /// </returns>
    public IptablesChain CreateFirewallChain(string prefix, IEnumerable<uint> networks)
    {
        string header = GetNetworkPosition(Host.AddressFamily == AddressFamily.InterNetworkV6);
        return new IptablesChain(
            "filter",
            prefix + "ESP-IN",
            [
                .. GetExtensionHeaderMatches().Select(static match => $"{match} -j DROP"),
                .. networks.Select(id =>
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"-p udp -m udp --dport {Port} -m u32 --u32 {header}>>8={id} -m policy --dir in --pol none -j DROP"
                    )
                ),
            ]
        )
        {
            JumpFrom = "INPUT",
        };
    }

    /// <summary>
    /// Reconciles the kernel state with minimal changes, touching only the associations and policies for this <see cref="RequestId"/>. Call
    /// it at least once per two billion packets sent to a peer, so that associations are replaced before their sequence numbers run out.
    /// </summary>
    /// <param name="client">The client for the network namespace in which the tunnels were created.</param>
    /// <returns>The number of changes, or 0 if the kernel was already up to date.</returns>
    /// <exception cref="NetlinkException">
    /// The kernel rejected one or more changes and applied the rest. Only the first failure is reported.
    /// </exception>
    public int Apply(IpsecClient client)
    {
        return Apply(client, GetChanges(client.GetAssociations(), client.GetPolicies()));
    }

    /// <summary>
    /// Removes everything that <see cref="Apply(IpsecClient)"/> created. Remove the tunnels first, or they will send unencrypted traffic.
    /// </summary>
    /// <param name="client">The client for the network namespace in which the tunnels were created.</param>
    /// <returns>The number of changes, or 0 if there was nothing to remove.</returns>
    /// <exception cref="NetlinkException">
    /// The kernel rejected one or more changes and applied the rest. Only the first failure is reported.
    /// </exception>
    public int Clear(IpsecClient client)
    {
        return Apply(client, Changes(client.GetAssociations(), [], client.GetPolicies(), []));
    }

    /// <summary>
    /// Gets the iptables <c>u32</c> offset of the VNI, which occupies the upper three bytes of the second word after the 8-byte UDP header.
    /// The IPv4 header length varies, so it is read from the packet.
    /// </summary>
    internal static string GetNetworkPosition(bool isIPv6) => isIPv6 ? "52" : "0>>22&0x3C@12";

    /// <summary>
    /// Gets the iptables matches for tunnel packets with IPv6 extension headers. Empty for IPv4. They must be dropped, because their
    /// VNI is not at <see cref="GetNetworkPosition"/>.
    /// </summary>
    internal IReadOnlyList<string> GetExtensionHeaderMatches()
    {
        // Byte 6 is Next Header, and 17 is UDP. The conntrack match is always true, but makes the kernel reassemble fragments first.
        const string match = "-m u32 ! --u32 6>>24=17 -m conntrack --ctstate INVALID,NEW,RELATED,ESTABLISHED,UNTRACKED";
        return Host.AddressFamily == AddressFamily.InterNetworkV6
            ? [string.Create(CultureInfo.InvariantCulture, $"-p udp -m udp --dport {Port} {match}")]
            : [];
    }

    /// <summary>Computes the required changes, ordered so that no policy refers to a missing association.</summary>
    internal IpsecBatch GetChanges(IReadOnlyList<SecurityAssociationStatus> associations, IReadOnlyList<IpsecPolicy> policies) =>
        Changes(associations, GetAssociations(), policies, GetPolicies());

    private static int Apply(IpsecClient client, IpsecBatch changes)
    {
        var failures = new List<NetlinkFailure>(0);
        client.Apply(changes, failures);

        // Ignore failures to remove something that is already gone.
        IEnumerable<NetlinkFailure> realFailures = failures.Where(f =>
            !changes.IsRemoval(f.Index) || f.Errno is not (NoSuchAssociation or NoSuchPolicy)
        );
        foreach (NetlinkFailure failure in realFailures)
        {
            throw changes.ErrorOf(failure);
        }

        return changes.Count;
    }

    private IpsecBatch Changes(
        IReadOnlyList<SecurityAssociationStatus> associations,
        IReadOnlyList<SecurityAssociation> desiredAssociations,
        IReadOnlyList<IpsecPolicy> policies,
        IReadOnlyList<IpsecPolicy> desiredPolicies
    )
    {
        var changes = new IpsecBatch();
        var present = associations.Where(a => a.Association.RequestId == RequestId).ToDictionary(static a => IdOf(a.Association));
        foreach (SecurityAssociation desired in desiredAssociations)
        {
            if (!present.Remove(IdOf(desired), out SecurityAssociationStatus? status))
            {
                changes.Add(desired);
            }
            else if (status.Sequence > MaxSequence || status.Association with { Key = status.Association.Key ?? desired.Key } != desired)
            {
                changes.Remove(status.Association).Add(desired);
            }
        }

        var own = policies
            .Where(p => p.Template?.RequestId == RequestId || (p.Blocks && p.SourcePort == FirstSourcePort && p.DestinationPort == Port))
            .DistinctBy(static p => p.Identity)
            .ToDictionary(static p => p.Identity);
        foreach (IpsecPolicy desired in desiredPolicies)
        {
            if (!own.Remove(desired.Identity, out IpsecPolicy? policy) || policy != desired)
            {
                changes.Set(desired);
            }
        }

        foreach (IpsecPolicy policy in own.Values)
        {
            changes.Remove(policy);
        }

        foreach (SecurityAssociationStatus status in present.Values)
        {
            changes.Remove(status.Association);
        }

        return changes;
    }

    private static (IPAddress Destination, uint Spi, IpsecMark Mark) IdOf(SecurityAssociation association) =>
        (association.Destination, association.Spi, association.Mark);
}
