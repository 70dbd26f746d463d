// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Firewall;
using Swarm.Networking.Internal;
using Swarm.Networking.Ipsec;

namespace Swarm.Networking.Overlays;

/// <summary>
/// Builds the firewall rules that protect a host's VXLAN tunnels, which would otherwise accept packets from anyone who can reach the port.
/// Performs no I/O.
/// </summary>
/// <remarks>
/// <para>
/// A network's packets are accepted only from its member hosts, and must be encrypted if the network is. Local processes and containers are
/// blocked from sending to other hosts' tunnels, since those packets would carry this host's address and be trusted.
/// </para>
/// <para>
/// With nftables, peers are looked up in a set, so the per-packet cost is independent of cluster size. With iptables, a tree of chains is
/// used instead.
/// </para>
/// </remarks>
/// <param name="desired">The host's networks.</param>
/// <param name="bridges">The container bridges with other names than Docker's default ones. See <see cref="FindBridges"/>.</param>
internal sealed class TunnelFilter(HostNetworks desired, params IReadOnlyList<string> bridges)
{
    // Docker Engine's bridge name prefixes. Containers can spoof other hosts' addresses, and Docker masquerades their traffic as this host.
    private static readonly string[] DockerPrefixes = ["docker", "br-"];
    private const int MaxRules = 16;
    private readonly VxlanEncryption _encryption = new(desired.Address, [], []) { Port = desired.TunnelPort };

    /// <summary>Whether the hosts have IPv6 addresses.</summary>
    public bool IsIPv6 => desired.Address.AddressFamily == AddressFamily.InterNetworkV6;

    /// <summary>
    /// An empty nftables table that supplies the family and name. The "-esp" suffix must stay so that upgrades replace the existing table.
    /// </summary>
    public NftTable Table => new(IsIPv6 ? NftFamily.IPv6 : NftFamily.IPv4, desired.Owner + "-esp", []);

    /// <summary>The iptables chain prefix. It differs from that of the owner's other rules, which are replaced independently.</summary>
    public string Prefix => desired.Owner.ToUpperInvariant() + "_ESP-";

    private IEnumerable<uint> Encrypted => desired.Networks.Where(static n => n.IsEncrypted).Select(static n => n.Id).Order();

    /// <summary>Finds the bridges that carry only containers, whatever their engine or user has named them.</summary>
    /// <remarks>A bridge that has the host's address, a physical port or a virtual machine can lead to other hosts.</remarks>
    public static string[] FindBridges(HostNetworks desired, IReadOnlyList<Link> links, IEnumerable<LinkAddress> addresses)
    {
        HashSet<int> uplinks =
        [
            .. addresses.Where(a => a.Address.Equals(desired.Address)).Select(static a => a.Link),
            .. links.Where(static link => link.Kind != "veth").Select(static link => link.Master),
        ];
        string[] covered = [.. DockerPrefixes, desired.Owner + "-"];
        return
        [
            .. links
                .Where(link => link.Kind == "bridge" && !uplinks.Contains(link.Index))
                .Select(static link => link.Name)
                .Where(name => !covered.Any(prefix => name.StartsWith(prefix, StringComparison.Ordinal)))
                .Where(static name => name[0] != '-' && name.All(static c => char.IsLetterOrDigit(c) || c is '-' or '_' or '.' or '@'))
                .Order(StringComparer.Ordinal),
        ];
    }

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

        // IPv6 packets can arrive fragmented, with the VNI in the second fragment, so add an always-true conntrack match to force
        // reassembly.
        string joined = IsIPv6 ? "ct state invalid,established,related,new,untracked " : "";
        NftTable table = Table with
        {
            Chains =
            [
                new NftChain(
                    "arriving",
                    [.. GetContainerLinks('*').Select(l => $"iifname \"{l}\" {port} fib saddr . iif oif missing drop")]
                )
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
                        .. GetContainerLinks('*').Select(l => $"iifname \"{l}\" oifname != \"{l}\" {port} drop"),
                    ]
                )
                {
                    Hook = new NftHook("filter", "forward", 0),
                },
                // Matches only packets from local processes, since no others have a socket in this namespace.
                new NftChain("output", [$"{ours} meta skuid 0-4294967294 drop"]) { Hook = new NftHook("filter", "output", 0) },
            ],
        };

        // Flush the set and chains rather than recreating them, or a packet traversing the old rules during the update would see an empty
        // set.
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

        // Use the mangle table, where other software is unlikely to insert rules ahead of ours.
        IptablesChain Create(string name, string from, IEnumerable<string> rules) =>
            new("mangle", Prefix + name, [.. rules]) { JumpFrom = from };
        return
        [
            .. chains,
            Create("ARRIVING", "PREROUTING", GetContainerLinks('+').Select(l => $"-i {l} {port} -m rpfilter --invert -j DROP")),
            Create(
                "IN",
                "INPUT",
                [.. networks.Select(static n => $"{n.Match} -j {n.Chain}"), .. _encryption.CreateFirewallChain(Prefix, Encrypted).Rules]
            ),
            Create(
                "FORWARD",
                "FORWARD",
                [$"-i {desired.Owner}-+ {port} -j DROP", .. GetContainerLinks('+').Select(l => $"-i {l} ! -o {l} {port} -j DROP")]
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

    private IEnumerable<string> GetContainerLinks(char wildcard) => DockerPrefixes.Select(prefix => prefix + wildcard).Concat(bridges);

    // Adds a chain that drops packets from anyone but the given peers. Long lists are split into subchains by address range.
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
