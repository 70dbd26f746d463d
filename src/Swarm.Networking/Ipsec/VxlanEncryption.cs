// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Firewall;
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Ipsec;

/// <summary>
/// The desired encryption of VXLAN traffic to other hosts. <see cref="Apply(IpsecClient)"/> configures the kernel. All hosts have the same
/// keys and derive everything else from their addresses, so they negotiate nothing. The format on the wire is the same as in encrypted
/// overlay networks of Docker Engine.
/// </summary>
/// <remarks>
/// <para>
/// To replace a key without packet loss, use three steps: add the new key at the end of the list, move it to the front, remove the old key.
/// Complete each step on all hosts before you start the next step.
/// </para>
/// <para>
/// The source port of a packet decides whether it is encrypted. Packets from <see cref="FirstSourcePort"/> and above are encrypted.
/// Programs do not get these ports. Use them for encrypted tunnels (<see cref="Links.VxlanLink.FirstSourcePort"/>), and lower ports for
/// other tunnels. So a change of packet filter rules cannot disable the encryption. Packets to a host that is not a peer are dropped. Only
/// incoming packets without encryption need a rule that drops them. See <see cref="CreateFirewallTable"/>.
/// </para>
/// <para>
/// Receivers accept packets in any order (<see cref="SecurityAssociation.ReplayWindow"/> is 0). The reason: after a restart, a host starts
/// again with sequence number 1 and the same keys. With a replay window, its packets could be rejected for hours.
/// </para>
/// </remarks>
/// <param name="Host">The address of this host, as the other hosts know it.</param>
/// <param name="Peers">The addresses of the other hosts, with the same address family.</param>
/// <param name="Keys">The keys. The first key encrypts. All keys decrypt. Without keys, packets that must be encrypted are dropped.</param>
internal sealed record VxlanEncryption(IPAddress Host, IReadOnlyCollection<IPAddress> Peers, IReadOnlyList<VxlanKey> Keys)
{
    /// <summary>
    /// The number of bytes by which the MTU of an encrypted tunnel must be smaller, so that its packets are not split. Applies to links
    /// whose MTU is a multiple of four, for example 1500.
    /// </summary>
    public const int Overhead = 26;

    /// <summary>The first source port whose packets are encrypted. Packets from higher ports are also encrypted.</summary>
    public const ushort FirstSourcePort = 0xf000;

    // An association is replaced when half of its sequence numbers are used. The other half is enough until the next call of Apply.
    private const uint MaxSequence = uint.MaxValue / 2;
    private const int NoSuchAssociation = 3;
    private const int NoSuchPolicy = 2;

    /// <summary>The UDP port of the tunnels. Default: 4789.</summary>
    public ushort Port { get; init; } = 4789;

    /// <summary>
    /// The request id of all associations and policies that <see cref="Apply(IpsecClient)"/> creates. It removes all others with the same
    /// id, so no other program on this host can use this id. Other hosts can use a different id. Default: 0x0E5B0E5B.
    /// </summary>
    public uint RequestId { get; init; } = 0x0E5B0E5B;

    /// <summary>
    /// Gets the SPI of packets from one host to another. It is the 32-bit FNV-1a hash of the source (16 bytes, IPv4 as ::ffff:a.b.c.d), the
    /// tag of the key (4 bytes, big-endian) and the destination (16 bytes).
    /// </summary>
    /// <param name="source">The host that encrypts.</param>
    /// <param name="destination">The host that decrypts.</param>
    /// <param name="tag">The tag of the key.</param>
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
    /// Gets the desired associations: for each peer and each key, one in each direction. The associations for old keys are kept, so that
    /// packets in flight are not lost when the first key changes.
    /// </summary>
    /// <returns>The associations. Each combination of destination and SPI exists once.</returns>
    public IReadOnlyList<SecurityAssociation> GetAssociations()
    {
        // Two peers can have the same SPI for packets to this host. If they use the same key, one association is enough for both, because a
        // receiver ignores the source. If they use different keys, the key with the lower index is used. The peers are sorted, because the
        // result must not depend on their order.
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
    /// Creates the nftables rules that drop incoming packets of these networks if they are not encrypted. Apply the rules before you enable
    /// the tunnels. Other programs cannot accept a dropped packet, also if they use iptables.
    /// </summary>
    /// <param name="name">The name of the table. No other program can use the same name.</param>
    /// <param name="networks">The numbers of the encrypted networks (<see cref="Links.VxlanLink.NetworkId"/>).</param>
    public NftTable CreateFirewallTable(string name, IEnumerable<uint> networks)
    {
        // The network number follows after 8 bytes of UDP and 4 bytes of flags. IPv6 packets can arrive here in fragments, and the number could
        // be in the second fragment. Any condition about the connection lets the kernel join the fragments first. This one is always true.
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
    /// Creates the same rules as <see cref="CreateFirewallTable"/> for hosts without nftables. They need the modules <c>u32</c> and
    /// <c>policy</c> of iptables.
    /// </summary>
    /// <param name="prefix">The prefix of the <see cref="IptablesClient"/> that applies the rules.</param>
    /// <param name="networks">The numbers of the encrypted networks (<see cref="Links.VxlanLink.NetworkId"/>).</param>
    /// <returns>
    /// A chain in the table <c>filter</c>. Use <c>ip6tables</c> if the address of this host is an IPv6 address. Otherwise use
    /// <c>iptables</c>.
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
    /// Configures the kernel with the fewest possible changes. Changes only associations and policies with this <see cref="RequestId"/>.
    /// Call this method regularly, at least once for every two thousand million packets to a peer. It replaces associations before their
    /// sequence numbers are used up.
    /// </summary>
    /// <param name="client">The client for the network namespace in which the tunnels were created.</param>
    /// <returns>The number of changes. 0 if the kernel already had the desired state.</returns>
    /// <exception cref="NetlinkException">The first rejected change and the reason. The other changes were applied.</exception>
    public int Apply(IpsecClient client)
    {
        return Apply(client, GetChanges(client.GetAssociations(), client.GetPolicies()));
    }

    /// <summary>
    /// Removes everything that <see cref="Apply(IpsecClient)"/> created. Remove the tunnels first. Otherwise they send their packets
    /// without encryption.
    /// </summary>
    /// <param name="client">The client for the network namespace in which the tunnels were created.</param>
    /// <returns>The number of changes. 0 if there was nothing to remove.</returns>
    /// <exception cref="NetlinkException">The first rejected change and the reason. The other changes were applied.</exception>
    public int Clear(IpsecClient client)
    {
        return Apply(client, Changes(client.GetAssociations(), [], client.GetPolicies(), []));
    }

    /// <summary>
    /// Gets the position of the network number for the module <c>u32</c> of iptables: the upper three bytes of the second word after the UDP
    /// header, which has 8 bytes. The length of an IPv4 header varies, so the rule reads it from the packet.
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

    /// <summary>Gets the necessary changes. Their order ensures that each policy always finds its association.</summary>
    internal IpsecBatch GetChanges(IReadOnlyList<SecurityAssociationStatus> associations, IReadOnlyList<IpsecPolicy> policies) =>
        Changes(associations, GetAssociations(), policies, GetPolicies());

    private static int Apply(IpsecClient client, IpsecBatch changes)
    {
        var failures = new List<NetlinkFailure>(0);
        client.Apply(changes, failures);

        // If an association or policy no longer exists, its removal is not an error.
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
