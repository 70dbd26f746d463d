// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Firewall;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;
using Swarm.Networking.Overlays;
using Swarm.Tests.Overlays;

namespace Swarm.Networking.Tests.Overlays;

/// <summary>Tests the rules that protect a host's tunnels.</summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class TunnelRulesTests
{
    private static readonly IPAddress Host = IPAddress.Parse("192.168.50.1");

    [Theory]
    [InlineData(null, false)]
    [InlineData(null, true)]
    [InlineData(IptablesBackend.Nft, false)]
    [InlineData(IptablesBackend.Nft, true)]
    [InlineData(IptablesBackend.Legacy, false)]
    [InlineData(IptablesBackend.Legacy, true)]
    public void Packet_IsAccepted_OnlyFromTheHostsOfItsNetwork_AndOnlyWithItsEncryption(IptablesBackend? iptables, bool isV6)
    {
        using var hosts = new TunnelHosts(isV6);
        using Socket sender = hosts.Udp(0);
        using Socket receiver = hosts.Udp(1);
        var rules = new TunnelRules(hosts.Namespace(1), hasNftables: iptables is null, iptables);

        // Enough hosts that iptables needs several levels of chains.
        IPAddress[] others =
        [
            .. Enumerable.Range(10, 400).Select(i => IPAddress.Parse(isV6 ? $"fd50::{i:x}" : $"192.168.{50 + (i / 250)}.{i % 250}")),
        ];
        (uint Network, IPAddress[] Peers, bool IsEncrypted, bool IsAccepted)[] cases =
        [
            (TunnelHosts.Network, [.. others, hosts.Host(0)], false, true),
            (TunnelHosts.Network, others, false, false),
            (TunnelHosts.Network, [], false, false),
            (TunnelHosts.Network, [hosts.Host(0)], true, false),
            (TunnelHosts.Network + 1, [], true, true),
        ];
        byte number = 0;
        foreach ((uint id, IPAddress[] peers, bool isEncrypted, bool isAccepted) in cases)
        {
            // Another network's rule does not match the packets.
            rules.Apply(
                Desired(hosts.Host(1), (id, peers, isEncrypted), (TunnelHosts.Network + 2, [hosts.Host(0)], false)),
                readKernel: false
            );
            sender.Send([++number]);
            if (isAccepted)
            {
                Assert.Equal(number, Receive(receiver));
            }
        }

        // Packets arrive in order, so the others must have been dropped.
        Assert.True(rules.Apply(Desired(hosts.Host(1)), readKernel: false));
        sender.Send([99]);
        Assert.Equal(99, Receive(receiver));
    }

    [Theory]
    [InlineData(null)]
    [InlineData(IptablesBackend.Nft)]
    [InlineData(IptablesBackend.Legacy)]
    public async Task NoPacketIsLost_WhileHostsAndNetworksJoinAndLeave(IptablesBackend? iptables)
    {
        using var hosts = new TunnelHosts();
        using Socket sender = hosts.Udp(0);
        using Socket receiver = hosts.Udp(1);
        var rules = new TunnelRules(hosts.Namespace(1), hasNftables: iptables is null, iptables);
        IPAddress[] others = [.. Enumerable.Range(10, 15).Select(static i => IPAddress.Parse($"192.168.50.{i}"))];
        void Change(int i) =>
            rules.Apply(
                Desired(
                    hosts.Host(1),
                    [
                        (TunnelHosts.Network, [.. others[..i], hosts.Host(0)], false),
                        .. Enumerable.Range(5000, i % 3).Select(static id => ((uint)id, Array.Empty<IPAddress>(), false)),
                    ]
                ),
                readKernel: false
            );

        Change(0);
        var changes = Task.Run(() => Enumerable.Range(1, others.Length).ToList().ForEach(Change), TestContext.Current.CancellationToken);
        for (byte number = 0; !changes.IsCompleted; number++)
        {
            sender.Send([number]);
            Assert.Equal(number, Receive(receiver));
        }

        await changes;
    }

    [Theory]
    [InlineData(IptablesBackend.Nft)]
    [InlineData(IptablesBackend.Legacy)]
    public void OtherTool_ReplacesTheRulesOfAnEarlierRun(IptablesBackend iptables)
    {
        using NetworkNamespace host = NetworkNamespace.Create();
        foreach (bool hasNftables in (bool[])[false, true, false])
        {
            var rules = new TunnelRules(host, hasNftables, iptables);
            Assert.True(rules.Apply(Desired(Host, (4097, [], true)), readKernel: true));

            Assert.Equal(hasNftables, new NftClient(host).Read(new NftTable(NftFamily.IPv4, "swarm-esp", [])) is not null);
            string chains = FirewallTool.Run(host, iptables == IptablesBackend.Nft ? "iptables-nft-save" : "iptables-legacy-save", []);
            Assert.Equal(!hasNftables, chains.Contains("SWARM_ESP-", StringComparison.Ordinal));
        }
    }

    [Theory]
    [Level(TestLevel.Smoke)]
    [InlineData(null)]
    [InlineData(IptablesBackend.Nft)]
    public void Container_OnACustomNamedBridge_CannotSendToTunnels_ButToOtherPorts(IptablesBackend? iptables)
    {
        using NetworkNamespace host = NetworkNamespace.Create();
        using NetworkNamespace container = NetworkNamespace.Create();
        using NetworkNamespace peer = NetworkNamespace.Create();
        var rules = new TunnelRules(host, hasNftables: iptables is null, iptables);
        HostNetworks desired = Desired(Host, (4097, [], false));
        Connect(host, "uplink", "192.168.50", peer);
        rules.Apply(desired, readKernel: true);
        Connect(host, "shop0", "172.30.0", container);
        host.Run(static () => File.WriteAllText("/proc/sys/net/ipv4/ip_forward", "1"));
        var tunnel = new IPEndPoint(IPAddress.Parse("192.168.50.2"), desired.TunnelPort);
        var other = new IPEndPoint(tunnel.Address, 53);
        using Socket atTunnel = Open(peer, tunnel);
        using Socket atOther = Open(peer, other);
        using Socket sender = Open(container, new IPEndPoint(IPAddress.Any, 0));
        sender.SendTo([1], tunnel);
        Assert.Equal(1, Receive(atTunnel));

        Assert.False(rules.Apply(desired, readKernel: true));
        sender.SendTo([2], tunnel);
        sender.SendTo([3], other);
        Assert.Equal(3, Receive(atOther));

        // Packets arrive in order, so the second one must have been dropped.
        rules.Apply(Desired(Host), readKernel: false);
        sender.SendTo([4], tunnel);
        Assert.Equal(4, Receive(atTunnel));
        using LinkClient links = host.Run(static () => new LinkClient());
        Assert.Equal(["shop0"], TunnelFilter.FindBridges(desired, links.GetLinks(), links.GetAddresses()));

        static Socket Open(NetworkNamespace place, IPEndPoint address)
        {
            Socket socket = place.Run(static () => new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp));
            socket.ReceiveTimeout = (int)TestLimits.Hang.TotalMilliseconds;
            socket.Bind(address);
            return socket;
        }

        static void Connect(NetworkNamespace host, string bridge, string subnet, NetworkNamespace guest)
        {
            using LinkClient links = host.Run(static () => new LinkClient());
            links.Apply(b => b.AddLink(bridge + "-port", new VethLink("eth0") { PeerNamespace = guest }));
            string outside =
                $"link add {bridge} up type bridge\naddr add {subnet}.1/24 dev {bridge}\nlink set {bridge}-port master {bridge} up\n";
            FirewallTool.Run(host, "ip", ["-batch", "-"], outside);
            FirewallTool.Run(
                guest,
                "ip",
                ["-batch", "-"],
                $"addr add {subnet}.2/24 dev eth0\nlink set eth0 up\nroute add default via {subnet}.1\n"
            );
        }
    }

    [Fact]
    public void FailedChange_KeepsTheTool_AndIsRepeated()
    {
        using NetworkNamespace host = NetworkNamespace.Create();
        var rules = new TunnelRules(host, hasNftables: true, IptablesBackend.Nft);
        rules.Apply(Desired(Host, (4097, [], true)), readKernel: true);

        // A hook cannot be added to an existing chain.
        HostNetworks desired = Desired(Host, (4098, [], true));
        FirewallTool.Run(host, "nft", ["-f", "-"], "delete table ip swarm-esp\nadd table ip swarm-esp\nadd chain ip swarm-esp input\n");
        Assert.Throws<FirewallException>(() => rules.Apply(desired, readKernel: false));

        FirewallTool.Run(host, "nft", ["delete", "table", "ip", "swarm-esp"]);
        Assert.True(rules.Apply(desired, readKernel: false));
        Assert.NotNull(new NftClient(host).Read(new NftTable(NftFamily.IPv4, "swarm-esp", [])));
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public void FlushedRules_AreSetAgain()
    {
        using NetworkNamespace host = NetworkNamespace.Create();
        var rules = new TunnelRules(host, hasNftables: true, iptables: null);
        HostNetworks desired = Desired(Host, (4097, [], true));
        Assert.True(rules.Apply(desired, readKernel: true));
        Assert.False(rules.Apply(desired, readKernel: true));

        FirewallTool.Run(host, "nft", ["flush", "ruleset"]);
        Assert.True(rules.Apply(desired, readKernel: true));
        Assert.Contains("missing", FirewallTool.Run(host, "nft", ["list", "ruleset"]), StringComparison.Ordinal);

        // The rules are also removed after a restart.
        Assert.True(new TunnelRules(host, hasNftables: true, iptables: null).Apply(Desired(Host), readKernel: true));
        Assert.Equal("", FirewallTool.Run(host, "nft", ["list", "ruleset"]));
    }

    private static HostNetworks Desired(IPAddress host, params (uint Id, IPAddress[] Peers, bool IsEncrypted)[] networks) =>
        new(
            host,
            [
                .. networks.Select(static n => new OverlayNetwork(
                    $"n{n.Id}",
                    n.Id,
                    [IPNetwork.Parse("10.0.1.0/24")],
                    [IPAddress.Parse("10.0.1.1")]
                )
                {
                    IsEncrypted = n.IsEncrypted,
                    Peers = [.. n.Peers.Select(static p => new OverlayPeer([], p))],
                }),
            ]
        );

    private static int Receive(Socket socket)
    {
        byte[] data = new byte[1];
        socket.Receive(data);
        return data[0];
    }
}
