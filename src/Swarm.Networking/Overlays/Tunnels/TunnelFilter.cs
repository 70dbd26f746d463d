// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Firewall;
using Swarm.Networking.Ipsec;

namespace Swarm.Networking.Overlays;

/// <summary>
/// Creates the packet filter rules that protect the tunnels of a host. The tunnels themselves accept packets from everybody who can reach
/// their port. Does no I/O.
/// </summary>
/// <remarks>
/// <para>
/// A packet of a network is accepted only from the hosts of this network, and only with encryption if the network is encrypted. No program
/// of this host and no container can send packets to the tunnels of other hosts: these hosts would accept them, because they come from the
/// address of this host.
/// </para>
/// <para>
/// A packet is compared with a set of all hosts, so its costs do not depend on their number. With iptables, the hosts are in a tree of chains.
/// </para>
/// </remarks>
internal sealed class TunnelFilter(HostNetworks desired)
{
    // The bridges of Docker Engine. Containers can forge the addresses of other hosts, and the engine replaces their own address with the
    // address of this host.
    private static readonly string[] ContainerLinks = ["docker", "br-"];
    private const int MaxRules = 16;
    private readonly VxlanEncryption _encryption = new(desired.Address, [], []) { Port = desired.TunnelPort };

    /// <summary>Whether the hosts have IPv6 addresses.</summary>
    public bool IsIPv6 => desired.Address.AddressFamily == AddressFamily.InterNetworkV6;

    /// <summary>
    /// The table of nftables, without content. Its name comes from the time when only encrypted networks had rules. So an upgrade replaces them.
    /// </summary>
    public NftTable Table => new(IsIPv6 ? NftFamily.IPv6 : NftFamily.IPv4, desired.Owner + "-esp", []);

    /// <summary>
    /// The prefix of the chains of iptables. The other rules of the owner have another prefix, because they are replaced at other times.
    /// </summary>
    public string Prefix => desired.Owner.ToUpperInvariant() + "_ESP-";

    private IEnumerable<uint> Encrypted => desired.Networks.Where(static n => n.IsEncrypted).Select(static n => n.Id).Order();

    /// <summary>Creates the script for <c>nft</c>.</summary>
    public string ToScript()
    {
        string family = IsIPv6 ? "ip6" : "ip";
        string port = string.Create(CultureInfo.InvariantCulture, $"udp dport {desired.TunnelPort}");
        string ours = $"{port} @th,96,24 {{ {string.Join(", ", desired.Networks.Select(static n => n.Id).Order())} }}";
        string[] peers =
        [
            .. desired.Networks.SelectMany(n => PeersOf(n).Select(p => string.Create(CultureInfo.InvariantCulture, $"{p} . {n.Id}"))),
        ];
        string set = $"{Table.QualifiedName} peers";

        // IPv6 packets can arrive in fragments, and the number of the network could be in the second fragment. Any condition about the connection
        // lets the kernel join the fragments first. This one is always true.
        string joined = IsIPv6 ? "ct state invalid,established,related,new,untracked " : "";
        NftTable table = Table with
        {
            Chains =
            [
                new NftChain("arriving", [.. ContainerLinks.Select(l => $"iifname \"{l}*\" {port} fib saddr . iif oif missing drop")])
                {
                    Hook = new NftHook("filter", "prerouting", -150),
                },
                new NftChain(
                    "input",
                    [
                        $"{ours} {joined}{family} saddr . @th,96,24 != @peers drop",
                        .. _encryption.CreateFirewallTable(Table.Name, Encrypted).Chains[0].Rules,
                    ]
                )
                {
                    Hook = new NftHook("filter", "input", 0),
                },
                new NftChain(
                    "forward",
                    [
                        $"iifname \"{desired.Owner}-*\" {port} drop",
                        .. ContainerLinks.Select(l => $"iifname \"{l}*\" oifname != \"{l}*\" {port} drop"),
                    ]
                )
                {
                    Hook = new NftHook("filter", "forward", 0),
                },
                // Only packets of programs have a socket in this namespace.
                new NftChain("output", [$"{ours} meta skuid 0-4294967294 drop"]) { Hook = new NftHook("filter", "output", 0) },
            ],
        };

        // The set and the chains stay the same objects. Otherwise, a packet that is in the old rules while they are replaced would find an empty set.
        return $"table {Table.QualifiedName}\nadd set {set} {{ typeof {family} saddr . @th,96,24; }}\nflush set {set}\n"
            + (peers.Length > 0 ? $"add element {set} {{ {string.Join(", ", peers)} }}\n" : "")
            + table.ToScript(keepChains: true);
    }

    public IReadOnlyList<IptablesChain> ToChains()
    {
        var chains = new List<IptablesChain>();
        string port = string.Create(CultureInfo.InvariantCulture, $"-p udp -m udp --dport {desired.TunnelPort}");
        string header = VxlanEncryption.GetNetworkPosition(IsIPv6);
        (string Match, string Chain)[] networks =
        [
            .. desired.Networks.Select(n =>
                (string.Create(CultureInfo.InvariantCulture, $"{port} -m u32 --u32 {header}>>8={n.Id}"), Add(chains, n, PeersOf(n), ""))
            ),
        ];
        string[] outgoing = [.. _encryption.GetExtensionHeaderMatches(), .. networks.Select(static n => n.Match)];

        // Other programs add rules before these, but usually not to this table.
        IptablesChain Create(string name, string from, IEnumerable<string> rules) =>
            new("mangle", Prefix + name, [.. rules]) { JumpFrom = from };
        return
        [
            .. chains,
            Create("ARRIVING", "PREROUTING", ContainerLinks.Select(l => $"-i {l}+ {port} -m rpfilter --invert -j DROP")),
            Create(
                "IN",
                "INPUT",
                [.. networks.Select(static n => $"{n.Match} -j {n.Chain}"), .. _encryption.CreateFirewallChain(Prefix, Encrypted).Rules]
            ),
            Create(
                "FORWARD",
                "FORWARD",
                [$"-i {desired.Owner}-+ {port} -j DROP", .. ContainerLinks.Select(l => $"-i {l}+ ! -o {l}+ {port} -j DROP")]
            ),
            Create("OUT", "OUTPUT", outgoing.Select(static match => $"{match} -m owner --socket-exists -j DROP")),
        ];
    }

    private static IPAddress[] PeersOf(OverlayNetwork network) =>
        [
            .. network
                .Peers.Select(static p => p.Host)
                .Distinct()
                .OrderBy(static a => Convert.ToHexString(a.GetAddressBytes()), StringComparer.Ordinal),
        ];

    // Adds the chain that drops packets of all other hosts. With many hosts, it has a chain for each range of addresses.
    private string Add(List<IptablesChain> chains, OverlayNetwork network, IPAddress[] peers, string suffix)
    {
        string name = string.Create(CultureInfo.InvariantCulture, $"{Prefix}{network.Id:X}{suffix}");
        var rules = new List<string>();
        if (peers.Length <= MaxRules)
        {
            rules.AddRange(peers.Select(static p => $"-s {p} -j RETURN"));
        }
        else
        {
            int peersPerRange = (peers.Length + MaxRules - 1) / MaxRules;
            IPAddress[][] ranges = [.. peers.Chunk(peersPerRange)];
            string separator = suffix.Length > 0 ? "" : "-";
            for (int i = 0; i < ranges.Length; i++)
            {
                IPAddress[] range = ranges[i];
                string rangeChain = Add(chains, network, range, $"{suffix}{separator}{i:X}");
                rules.Add($"-m iprange --src-range {range[0]}-{range[^1]} -g {rangeChain}");
            }
        }

        chains.Add(new IptablesChain("mangle", name, [.. rules, "-j DROP"]));
        return name;
    }
}
