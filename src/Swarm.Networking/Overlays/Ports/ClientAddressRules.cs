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
/// Computes the rules that preserve client addresses on published ports. The ingress load balancer skips SNAT, and the task's host records
/// that balancer in the connection mark so that it can send replies back through it. Requires nftables. Performs no I/O.
/// </summary>
internal static class ClientAddressRules
{
    /// <summary>Narrows an SNAT rule to the connections that still need it.</summary>
    /// <remarks>
    /// Uses separate rules because a set lookup can miss while nftables is swapping rules, and that connection would never get a reply.
    /// </remarks>
    public static IEnumerable<PacketRule> Limit(PacketRule translate, OverlayNetwork network, IPAddress balancer, HostPlan host)
    {
        if (network.ClientAddressPreservation is not { } kept)
        {
            return [translate];
        }

        // Connections from the host and its tasks still need SNAT, because they come from uplink addresses, which are the same on every
        // host.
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

    /// <summary>Gets the rules that record which remote load balancer a connection came through and mark its replies.</summary>
    public static IEnumerable<PacketRule> MarkReplies(OverlayNetwork network, IPAddress balancer, bool hasIpvs)
    {
        if (network.ClientAddressPreservation is null)
        {
            yield break;
        }

        string ip = FamilyOf(balancer);
        IPNetwork subnet = network.SubnetOf(balancer);
        PacketRule FromClient(PacketHook hook, string statement) =>
            new(hook, new PacketAction.Statement($"{ip} saddr != {subnet} {statement}")) { In = OverlayPlan.Bridge, Destination = subnet };

        // A client may connect to two hosts from the same port. Giving each balancer a conntrack zone makes the kernel remap the second
        // connection's port. The last four bytes of the source MAC identify the balancer (see OverlayPlan.LinkAddressOf).
        yield return FromClient(PacketHook.BeforeTracking, "ct original zone set @ll,80,16");
        yield return FromClient(PacketHook.MarkArriving, "ct mark set @ll,64,32");
        yield return new PacketRule(PacketHook.MarkArriving, new PacketAction.Statement("ct mark != 0 meta mark set ct mark"))
        {
            In = OverlayPlan.Bridge,
            Source = subnet,
        };
        if (hasIpvs)
        {
            // IPVS ignores conntrack zones and would match the reply to its own connection with the same client port, up to two minutes
            // after that one closed. Temporarily rewrite the source to get the reply past IPVS.
            PacketRule SetSource(PacketHook hook, string source) =>
                new(hook, new PacketAction.Statement($"ct mark != 0 {ip} saddr set {source}")) { Out = OverlayPlan.UplinkOf(network) };
            yield return SetSource(PacketHook.Forward, $"{balancer}");
            yield return SetSource(PacketHook.Leaving, $"ct reply {ip} saddr");
        }
    }

    /// <summary>Gets the entries that steer client packets through this host's firewall and send replies back into the tunnel.</summary>
    public static IEnumerable<KernelEntry> RedirectFrames(OverlayNetwork network)
    {
        if (network.ClientAddressPreservation is not { } kept || !network.HasTunnel || !network.IsLinkedToHost)
        {
            yield break;
        }

        // Strict reverse path filtering would drop client packets, because the return route goes through the uplink.
        yield return new SettingEntry($"net/ipv4/conf/{OverlayPlan.Bridge}/rp_filter", "2");
        string own = Format(OverlayPlan.LinkAddressOf(network.BalancerAddresses));
        IEnumerable<string> arriving = network.Subnets.Select(s =>
            s.BaseAddress.AddressFamily == AddressFamily.InterNetworkV6
                ? $"ip6 daddr {s} ip6 saddr != {s} ip6 saddr != fe80::/10 ip6 saddr != :: ether daddr set {own}"
                : $"ip daddr {s} ip saddr != {s} ether daddr set {own}"
        );

        // The mark is in host byte order. Clear it afterward so that it doesn't affect how the tunnel packets are routed.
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

    /// <summary>Probes for support by applying the rules in a scratch namespace.</summary>
    /// <returns>Whether the kernel and <c>nft</c> accept the rules.</returns>
    public static bool AreSupported(bool hasIpvs)
    {
        IPAddress balancer = IPAddress.Parse("192.0.2.1");
        var network = new OverlayNetwork("trial", 1, [IPNetwork.Parse("192.0.2.0/24")], [balancer])
        {
            HasUplink = true,
            ClientAddressPreservation = new ClientAddressPreservation([OverlayPlan.LinkAddressOf([balancer])]),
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
