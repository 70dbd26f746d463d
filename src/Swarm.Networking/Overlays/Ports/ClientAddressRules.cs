// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Swarm.Networking.Firewall;
using Swarm.Networking.Internal;
using Swarm.Networking.State;

namespace Swarm.Networking.Overlays;

/// <summary>
/// Computes the rules with which published ports keep the addresses of clients. The balancer that a client calls does not translate the
/// source. The host of the task stores this balancer as the mark of the connection, and sends the replies there. Needs nftables. Does no I/O.
/// </summary>
internal static class ClientAddressRules
{
    /// <summary>Limits a rule that translates sources to the connections that still need it.</summary>
    /// <remarks>
    /// These are separate rules. While nftables replaces rules, a packet can miss a set. Its connection would then never get a reply.
    /// </remarks>
    public static IEnumerable<PacketRule> Limit(PacketRule translate, OverlayNetwork network, IPAddress balancer, HostPlan host)
    {
        if (network.KeptAddresses is not { } kept)
        {
            return [translate];
        }

        // Connections of the host and of its tasks come from the link to the host. Its addresses are the same on all hosts.
        AddressFamily family = balancer.AddressFamily;
        IPNetwork[] own = [network.SubnetOf(balancer), host.GetUplinkAddresses(network, family == AddressFamily.InterNetworkV6).Range];
        return
        [
            .. own.Concat(kept.ExceptClients).Where(r => r.BaseAddress.AddressFamily == family).Select(r => translate with { Source = r }),
            .. kept
                .ExceptTasks.Where(a => a.AddressFamily == family)
                .Select(a => translate with { Destination = SandboxRules.SingleAddress(a) }),
        ];
    }

    /// <summary>Gets the rules that store the balancer of a connection from another host, and mark its replies.</summary>
    public static IEnumerable<PacketRule> MarkReplies(OverlayNetwork network, IPAddress balancer, bool hasIpvs)
    {
        if (network.KeptAddresses is null)
        {
            yield break;
        }

        string ip = FamilyOf(balancer);
        IPNetwork subnet = network.SubnetOf(balancer);
        PacketRule FromClient(PacketHook hook, string statement) =>
            new(hook, new PacketAction.Statement($"{ip} saddr != {subnet} {statement}")) { In = OverlayPlan.Bridge, Destination = subnet };

        // A client can use one port for connections to two hosts. With a zone for each balancer, the kernel changes the port of the second
        // connection. The last four bytes of the sender's link address identify the balancer (OverlayPlan.LinkAddressOf).
        yield return FromClient(PacketHook.BeforeTracking, "ct original zone set @ll,80,16");
        yield return FromClient(PacketHook.MarkArriving, "ct mark set @ll,64,32");
        yield return new PacketRule(PacketHook.MarkArriving, new PacketAction.Statement("ct mark != 0 meta mark set ct mark"))
        {
            In = OverlayPlan.Bridge,
            Source = subnet,
        };
        if (hasIpvs)
        {
            // IPVS knows no zones. It would take such a reply for a part of its own connection with the same client port, also two minutes
            // after its end. So the reply has another source while it passes IPVS.
            PacketRule SetSource(PacketHook hook, string source) =>
                new(hook, new PacketAction.Statement($"ct mark != 0 {ip} saddr set {source}")) { Out = OverlayPlan.UplinkOf(network) };
            yield return SetSource(PacketHook.Forward, $"{balancer}");
            yield return SetSource(PacketHook.Leaving, $"ct reply {ip} saddr");
        }
    }

    /// <summary>Gets the entries that lead packets of clients through the packet filter of this host, and their replies into the tunnel.</summary>
    public static IEnumerable<KernelEntry> RedirectFrames(OverlayNetwork network)
    {
        if (network is not { KeptAddresses: { } kept, HasTunnel: true, IsLinkedToHost: true })
        {
            yield break;
        }

        // A strict check of the source would drop packets of clients, because the route to them uses the link to the host.
        yield return new SettingEntry($"net/ipv4/conf/{OverlayPlan.Bridge}/rp_filter", "2");
        string own = Format(OverlayPlan.LinkAddressOf(network.BalancerAddresses));
        IEnumerable<string> arriving = network.Subnets.Select(s =>
            s.BaseAddress.AddressFamily == AddressFamily.InterNetworkV6
                ? $"ip6 daddr {s} ip6 saddr != {s} ip6 saddr != fe80::/10 ip6 saddr != :: ether daddr set {own}"
                : $"ip daddr {s} ip saddr != {s} ether daddr set {own}"
        );

        // The mark has the bytes in the order of this machine. It must not select a route for the packets of the tunnel.
        string map = string.Join(", ", kept.Balancers.Select(static b => $"{BitConverter.ToUInt32(b.GetAddressBytes(), 2)} : {Format(b)}"));
        string leaving = $"ether daddr set meta mark map {{ {map} }} ether saddr set {own} meta mark set 0 fwd to \"{OverlayPlan.Bridge}\"";
        string tunnel = OverlayPlan.TunnelOf(network),
            uplink = OverlayPlan.UplinkOf(network);
        yield return new FrameRulesEntry(
            [
                new NftChain("arriving", [.. arriving]) { Hook = new NftHook("filter", "ingress", 0) { Device = tunnel } },
                new NftChain("leaving", map.Length > 0 ? [leaving] : []) { Hook = new NftHook("filter", "egress", 0) { Device = uplink } },
            ],
            [tunnel, uplink, OverlayPlan.Bridge]
        );
    }

    /// <summary>Tries the rules in an empty namespace.</summary>
    /// <returns>Whether the kernel and the tool <c>nft</c> accept them.</returns>
    public static bool AreSupported(bool hasIpvs)
    {
        IPAddress balancer = IPAddress.Parse("192.0.2.1");
        var network = new OverlayNetwork("trial", 1, [IPNetwork.Parse("192.0.2.0/24")], [balancer])
        {
            HasUplink = true,
            KeptAddresses = new KeptAddresses([OverlayPlan.LinkAddressOf([balancer])]),
        };
        FrameRulesEntry frames = RedirectFrames(network).OfType<FrameRulesEntry>().Single();
        try
        {
            using NetworkNamespace empty = FrameRules.CreateNamespace(frames);
            string script =
                frames.ToTable("trial").ToScript()
                + NftRules.ToTable(new RulesEntry(false, [.. MarkReplies(network, balancer, hasIpvs)]), "trial").ToScript();
            return FirewallTool.TryRun(empty, "nft", ["-f", "-"], script, out _, out _);
        }
        catch (IOException)
        {
            return false;
        }
    }

    public static string FamilyOf(IPAddress address) => address.AddressFamily == AddressFamily.InterNetworkV6 ? "ip6" : "ip";

    public static string Format(PhysicalAddress address) =>
        string.Join(':', address.GetAddressBytes().Select(static b => b.ToString("x2", CultureInfo.InvariantCulture)));
}
