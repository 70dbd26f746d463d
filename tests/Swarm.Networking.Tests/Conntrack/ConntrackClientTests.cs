// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Conntrack;
using Swarm.Networking.Firewall;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Tests.Conntrack;

/// <summary>Tests connection tracking in one network namespace. Client, balancer and servers use different loopback addresses.</summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class ConntrackClientTests : IDisposable
{
    private const ushort Port = 5000;
    private readonly NetworkNamespace _namespace = NetworkNamespace.Create();
    private readonly ConntrackClient _conntrack;

    public ConntrackClientTests()
    {
        using LinkClient links = _namespace.Run(static () => new LinkClient());
        links.Apply(static b => b.SetLink(1, new LinkSettings { IsUp = true }));
        foreach (bool isV6 in new[] { false, true })
        {
            foreach (int host in new[] { 11, 12, 100 })
            {
                links.Apply(b => b.AddAddress(new LinkAddress(1, Address(isV6, host), isV6 ? 128 : 32)));
            }
        }

        _conntrack = _namespace.Run(static () => new ConntrackClient());
    }

    public void Dispose()
    {
        _conntrack.Dispose();
        _namespace.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void UdpFlow_OfAServerThatIsGone_GoesToAnother_OnceItIsForgotten(bool isV6)
    {
        using Socket first = Bound(Address(isV6, 11), Port);
        using Socket second = Bound(Address(isV6, 12), Port);
        using Socket client = Bound(Address(isV6, 100), 0);
        var service = new IPEndPoint(Address(isV6, 100), Port);
        LeadTo(first);
        client.SendTo([1], service);
        Assert.Equal(1, Receive(first));

        TrackedConnection flow = Assert.Single(_conntrack.GetConnections());
        Assert.Equal(new ConntrackTuple(ProtocolType.Udp, (IPEndPoint)client.LocalEndPoint!, service), flow.Original);
        Assert.Equal(new ConntrackTuple(ProtocolType.Udp, (IPEndPoint)first.LocalEndPoint!, (IPEndPoint)client.LocalEndPoint!), flow.Reply);
        Assert.Equal(7U, flow.Mark);
        Assert.Equal(
            ConntrackStatus.DestinationTranslated,
            flow.Status & (ConntrackStatus.DestinationTranslated | ConntrackStatus.SeenReply)
        );

        // The rule now points to another server, but the tracked connection still uses the old one.
        LeadTo(second);
        client.SendTo([2], service);
        Assert.Equal(2, Receive(first));

        Assert.Equal(0, _conntrack.Remove(Address(isV6, 12)));
        Assert.Equal(0, _conntrack.Remove(Address(isV6, 11), ProtocolType.Tcp));
        Assert.Equal(0, _conntrack.Remove(Address(isV6, 11), ProtocolType.Udp, Port + 1));
        Assert.Equal(flow.Reply, Assert.Single(_conntrack.GetConnections()).Reply);
        Assert.Equal(1, _conntrack.Remove(Address(isV6, 11), ProtocolType.Udp, Port));
        client.SendTo([3], service);
        Assert.Equal(3, Receive(second));
    }

    [Fact]
    public void OneServerOfThousandsOfFlows_IsForgotten_AndNoOther()
    {
        const int Flows = 6000;
        using NetlinkSocket socket = _namespace.Run(static () => new NetlinkSocket(NetlinkProtocol.Netfilter));
        var flows = new NetlinkBatch();
        for (int flow = 0; flow < Flows; flow++)
        {
            Put(flows, (ushort)(flow + 1024), Address(false, 11 + (flow % 3 == 0 ? 0 : 1)));
        }

        socket.Execute(flows, "make connections");
        Assert.Equal(Flows, _conntrack.GetConnections().Count);

        Assert.Equal(Flows / 3, _conntrack.Remove(Address(false, 11)));

        IReadOnlyList<TrackedConnection> rest = _conntrack.GetConnections();
        Assert.Equal(Flows - (Flows / 3), rest.Count);
        Assert.All(rest, static c => Assert.Equal(Address(false, 12), c.Reply.Source.Address));
        Assert.Equal(0, _conntrack.Remove(Address(false, 11)));
    }

    private static IPAddress Address(bool isV6, int host) => IPAddress.Parse(isV6 ? $"fd09::{host}" : $"10.9.0.{host}");

    private static int Receive(Socket server)
    {
        byte[] data = new byte[1];
        server.ReceiveTimeout = TestLimits.HangSeconds * 1000;
        server.Receive(data);
        Assert.Equal(0, server.Available);
        return data[0];
    }

    // Creates an entry the way the kernel does for a packet. See <linux/netfilter/nfnetlink_conntrack.h>.
    private static void Put(NetlinkBatch batch, ushort port, IPAddress server)
    {
        batch.Begin(0x100, NetlinkFlags.Create | NetlinkFlags.Exclusive).Header(new ConntrackWire.Header(2, 0, 0));
        Tuple(ConntrackWire.Original, Address(false, 100), port, Address(false, 100), Port);
        Tuple(ConntrackWire.Reply, server, Port, Address(false, 100), port);
        batch.Put(7, IPAddress.HostToNetworkOrder(600)).End();

        void Tuple(ushort type, IPAddress source, ushort sourcePort, IPAddress destination, ushort destinationPort)
        {
            int tuple = batch.BeginNest(type);
            int addresses = batch.BeginNest(1);
            batch.Put(1, source.GetAddressBytes()).Put(2, destination.GetAddressBytes()).EndNest(addresses);
            int protocol = batch.BeginNest(2);
            batch.Put(1, (byte)ProtocolType.Udp).PutBigEndian(2, sourcePort).PutBigEndian(3, destinationPort).EndNest(protocol);
            batch.EndNest(tuple);
        }
    }

    private Socket Bound(IPAddress address, int port) =>
        _namespace.Run(() =>
        {
            var socket = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Bind(new IPEndPoint(address, port));
            return socket;
        });

    private void LeadTo(Socket server)
    {
        IPAddress address = ((IPEndPoint)server.LocalEndPoint!).Address;
        bool isV6 = address.AddressFamily == AddressFamily.InterNetworkV6;
        string rule = $"{(isV6 ? "ip6" : "ip")} daddr {Address(isV6, 100)} udp dport {Port} ct mark set 7 dnat to {address}";
        new NftClient(_namespace).Apply(
            new NftTable(
                isV6 ? NftFamily.IPv6 : NftFamily.IPv4,
                "balance",
                [new NftChain("out", [rule]) { Hook = new("nat", "output", -100) }]
            )
        );
    }
}
