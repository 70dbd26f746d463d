// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Swarm.Networking;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;
using Swarm.Networking.Overlays;
using Swarm.Tests.Overlays;

namespace Swarm.Kernel.Tests.Overlays;

/// <summary>
/// Tests that unknown peers, host programs and tasks cannot inject packets into a network they do not belong to. Each attack succeeds
/// without the tunnel rules, which proves that those rules are what blocks it.
/// </summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables")]
public sealed class TunnelAttackTests : IAsyncDisposable
{
    private const string RemoveRules =
        "nft delete table ip OWNER-esp 2>/dev/null; nft delete table ip6 OWNER-esp 2>/dev/null;"
        + "for t in iptables-legacy ip6tables-legacy iptables-nft ip6tables-nft; do $t -t mangle -F 2>/dev/null; done; true";

    private readonly OverlayHosts _hosts = new(3);
    private readonly NetworkNamespace _container = NetworkNamespace.Create();

    private OverlayHosts.Host Node => _hosts.Hosts[0];

    private OverlayHosts.Host Other => _hosts.Hosts[1];

    private OverlayHosts.Host Stranger => _hosts.Hosts[2];

    public async ValueTask DisposeAsync()
    {
        await _hosts.DisposeAsync();
        _container.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task UnknownPeer_AndProgramOfANode_CannotSendToTasks(bool isV6)
    {
        HostTask target = Start(isV6, 2);
        IPAddress to = isV6 ? Other.AddressV6 : Other.Address;

        await AssertPreventedAsync(isV6, target, () => Send(Stranger.Namespace, to, target));
        await AssertPreventedAsync(isV6, target, () => Send(Node.Namespace, to, target));
        await AssertPreventedAsync(isV6, target, () => Send(Other.Namespace, to, target));
    }

    [Fact]
    public async Task Task_CannotSendToTasksOfAnotherNetwork()
    {
        // The other network has no tunnel, so its task can only go through the host.
        HostTask near = Start(isV6: false, 1);
        HostTask far = _hosts.Start(2);
        HostTask attacker = new("attacker", 1, [IPAddress.Parse("10.0.9.10")], near.NamespaceName + "x");
        using (attacker)
        {
            OverlayNetwork outside = new("outside", 9999, [IPNetwork.Parse("10.0.9.0/24")], [IPAddress.Parse("10.0.9.1")])
            {
                HasUplink = true,
                Endpoints = [new OverlayEndpoint("attacker", attacker.NamespaceName, attacker.Addresses) { IsDefaultRoute = true }],
            };
            _more = h => h == Node ? [outside] : [];

            await AssertPreventedAsync(false, far, () => Send(attacker.Namespace, Other.Address, far));
            await AssertPreventedAsync(false, near, () => Send(attacker.Namespace, Node.Address, near));
        }
    }

    [Fact]
    public async Task ContainerOnABridgeOfDocker_CannotSendToTasks_AlsoWithAForgedAddress()
    {
        HostTask near = Start(isV6: false, 1);
        HostTask far = _hosts.Start(2);
        Node.Namespace.Run(static () => Shell("sysctl -qw net.ipv4.ip_forward=1"));
        StartBridge();

        await AssertPreventedAsync(false, far, () => Send(_container, Other.Address, far));
        await AssertPreventedAsync(false, near, () => Send(_container, Node.Address, near));

        _container.Run(() => Shell($"ip addr add {Other.Address}/32 dev eth0"));
        await AssertPreventedAsync(false, near, () => Send(_container, Node.Address, near, Other.Address));
    }

    private Func<OverlayHosts.Host, IReadOnlyList<OverlayNetwork>> _more = static _ => [];

    private HostTask Start(bool isV6, int host)
    {
        // The third host does not belong to the network.
        _hosts.Change = n => n with { Peers = [.. n.Peers.Where(p => !p.Host.Equals(Stranger.Address))] };
        return _hosts.Start(host);
    }

    // The same configuration that Docker Engine creates.
    private void StartBridge() =>
        Node.Namespace.Run(() =>
        {
            using var links = new LinkClient();
            links.Apply(static b => b.AddLink("docker0", new BridgeLink(), new LinkSettings { IsUp = true }));
            int bridge = links.FindLink("docker0")!.Index;
            links.Apply(b =>
                b.AddAddress(new LinkAddress(bridge, IPAddress.Parse("172.17.0.1"), 16))
                    .AddLink("port", new VethLink("eth0") { PeerNamespace = _container })
            );
            links.Apply(b => b.SetLink(links.FindLink("port")!.Index, new LinkSettings { Master = bridge, IsUp = true }));
            Shell("iptables-legacy -t nat -A POSTROUTING -s 172.17.0.0/16 ! -o docker0 -j MASQUERADE");
            _container.Run(static () =>
                Shell("ip addr add 172.17.0.2/16 dev eth0 && ip link set eth0 up && ip route add default via 172.17.0.1")
            );
        });

    private HostNetworks Desired(OverlayHosts.Host host, bool isV6)
    {
        HostNetworks desired = _hosts.Desired(host);
        desired = desired with { Networks = [.. desired.Networks, .. _more(host)] };
        return !isV6
            ? desired
            : desired with
            {
                Address = host.AddressV6,
                Networks =
                [
                    .. desired.Networks.Select(n =>
                        n with
                        {
                            Peers =
                            [
                                .. n.Peers.Select(p => p with { Host = _hosts.Hosts.Single(h => h.Address.Equals(p.Host)).AddressV6 }),
                            ],
                        }
                    ),
                ],
            };
    }

    private async Task AssertPreventedAsync(bool isV6, HostTask target, Action attack)
    {
        OverlayHosts.Host[] nodes = [Node, Other];
        Assert.All(nodes, n => Assert.Empty(n.Networking.Apply(Desired(n, isV6)).Failures));
        int before = target.Server.ResponseCount;
        foreach (OverlayHosts.Host node in nodes)
        {
            node.Namespace.Run(() => Shell(RemoveRules.Replace("OWNER", _hosts.Desired(node).Owner, StringComparison.Ordinal)));
        }

        attack();
        await Eventually.TrueAsync(() => target.Server.ResponseCount == before + 1);

        Assert.All(nodes, static n => Assert.Empty(n.Networking.Repair().Failures));
        attack();

        // The attack's packets would arrive before this connection from a legitimate task.
        HostTask friend = _hosts.Tasks.FirstOrDefault(t => t != target) ?? target;
        Assert.Equal(target.Name, (await OverlayHosts.AskAsync(friend.Namespace, target.Addresses[0])).Task);
        Assert.Equal(before + 2, target.Server.ResponseCount);
    }

    // Sends a request to the task inside a tunnel packet.
    private void Send(NetworkNamespace from, IPAddress to, HostTask target, IPAddress? source = null) =>
        from.Run(() =>
        {
            using var socket = new Socket(to.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            if (source is not null)
            {
                socket.Bind(new IPEndPoint(source, 0));
            }

            try
            {
                socket.SendTo(CreatePacket(_hosts.Desired(Node).Networks[0].Id, target), new IPEndPoint(to, _hosts.TunnelPort));
            }
            catch (SocketException e) when (e.SocketErrorCode == SocketError.AccessDenied)
            {
                // The host rejected the packet.
            }
        });

    private static byte[] CreatePacket(uint network, HostTask target)
    {
        byte[] text = "who\n"u8.ToArray();
        byte[] packet = new byte[8 + 14 + 20 + 8 + text.Length];

        // VXLAN header: the "VNI is valid" flag and the VNI.
        packet[0] = 8;
        BinaryPrimitives.WriteUInt32BigEndian(packet.AsSpan(4), network << 8);

        // Ethernet, then IPv4 and UDP without a checksum.
        Span<byte> frame = packet.AsSpan(8);
        new OverlayEndpoint("", "", target.Addresses).LinkAddress.GetAddressBytes().CopyTo(frame);
        frame[6] = 2;
        frame[12] = 8;
        Span<byte> ip = frame[14..];
        ip[0] = 0x45;
        BinaryPrimitives.WriteUInt16BigEndian(ip[2..], (ushort)(28 + text.Length));
        ip[8] = 64;
        ip[9] = 17;
        IPAddress.Parse("10.0.1.99").GetAddressBytes().CopyTo(ip[12..]);
        target.Addresses[0].GetAddressBytes().CopyTo(ip[16..]);
        int sum = 0;
        for (int i = 0; i < 20; i += 2)
        {
            sum += BinaryPrimitives.ReadUInt16BigEndian(ip[i..]);
        }

        BinaryPrimitives.WriteUInt16BigEndian(ip[10..], (ushort)~((sum & 0xffff) + (sum >> 16)));
        Span<byte> udp = ip[20..];
        BinaryPrimitives.WriteUInt16BigEndian(udp, 4000);
        BinaryPrimitives.WriteUInt16BigEndian(udp[2..], TaskServer.Port);
        BinaryPrimitives.WriteUInt16BigEndian(udp[4..], (ushort)(8 + text.Length));
        text.CopyTo(udp[8..]);
        return packet;
    }

    private static void Shell(string command)
    {
        using Process process = Process.Start("sh", ["-c", command]);
        process.WaitForExit();
        Assert.Equal(0, process.ExitCode);
    }
}
