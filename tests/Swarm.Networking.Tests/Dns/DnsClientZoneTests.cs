// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Dns;

namespace Swarm.Networking.Tests.Dns;

/// <summary>Tests per-client responses, and changing a server's upstream servers.</summary>
public sealed class DnsClientZoneTests
{
    [Fact]
    public async Task Client_WithItsOwnZone_GetsItsNames_OverUdpAndTcp()
    {
        await using DnsServer server = StartServer(ZoneWith("10.0.0.1"));
        IPAddress known = IPAddress.Parse("127.0.0.2");
        server.ClientZones = new Dictionary<IPAddress, DnsZone> { [known] = ZoneWith("10.0.0.2") };

        foreach (
            (IPAddress client, string address) in ((IPAddress, string)[])[(known, "10.0.0.2"), (IPAddress.Parse("127.0.0.3"), "10.0.0.1")]
        )
        {
            using Socket udp = Connect(server, ProtocolType.Udp, client);
            await udp.SendAsync(DnsText.Query("web"));
            Assert.Equal($"NoError {address}", DnsText.Read(await DnsHost.ReceiveAsync(udp)));
            using Socket tcp = Connect(server, ProtocolType.Tcp, client);
            await tcp.SendAsync(DnsHost.Framed(DnsText.Query("web")));
            Assert.Equal($"NoError {address}", DnsText.Read(await DnsHost.ReadFramedAsync(tcp)));
        }
    }

    [Fact]
    public async Task Upstreams_CanBeReplaced()
    {
        using var old = new FakeUpstream();
        using var current = new FakeUpstream();
        await using DnsServer server = StartServer(DnsZone.Empty, old.EndPoint);
        Assert.Equal([old.EndPoint], server.Upstreams);
        server.Upstreams = [current.EndPoint];

        using Socket udp = Connect(server, ProtocolType.Udp, IPAddress.Loopback);
        await udp.SendAsync(DnsText.Query("example.com"));
        await current.SendAsync(FakeUpstream.Answer(await current.ReceiveAsync(), "1.2.3.4"));

        Assert.Equal("NoError 1.2.3.4", DnsText.Read(await DnsHost.ReceiveAsync(udp)));
        Assert.True(old.IsQuiet);
    }

    [Fact]
    public void Tasks_WithoutAService_HaveNamesAndReverseNames()
    {
        var zone = new DnsZone([new DnsNetwork("back", [], [new DnsTask("box", [IPAddress.Parse("10.0.0.9")]) { Aliases = ["db"] }])]);

        Assert.Equal("NoError 10.0.0.9", Ask(zone, "box"));
        Assert.Equal("NoError 10.0.0.9", Ask(zone, "db.back"));
        Assert.Equal("NoError box.back", Ask(zone, "9.0.0.10.in-addr.arpa", DnsRecordType.DomainPointer));
    }

    private static DnsServer StartServer(DnsZone zone, params IPEndPoint[] upstreams)
    {
        DnsServerOptions options = DnsHost.Options();
        options.Upstreams = upstreams;

        // A frozen clock keeps the idle and upstream timeouts from firing on a busy machine.
        options.Time = new ManualTime();
        (Socket udp, Socket tcp) = DnsServer.Listen(new IPEndPoint(IPAddress.Loopback, 0));
        return new DnsServer(udp, tcp, zone, options);
    }

    // Linux treats all of 127.0.0.0/8 as local, so clients can have distinct addresses without a network namespace.
    private static Socket Connect(DnsServer server, ProtocolType protocol, IPAddress client)
    {
        bool isTcp = protocol == ProtocolType.Tcp;
        var socket = new Socket(AddressFamily.InterNetwork, isTcp ? SocketType.Stream : SocketType.Dgram, protocol);
        socket.Bind(new IPEndPoint(client, 0));
        socket.Connect(isTcp ? server.TcpEndPoint : server.UdpEndPoint);
        return socket;
    }

    private static DnsZone ZoneWith(string address) =>
        new([new DnsNetwork("back", [new DnsService("web", []) { VirtualAddresses = [IPAddress.Parse(address)] }])]);

    private static string Ask(DnsZone zone, string name, DnsRecordType type = DnsRecordType.A)
    {
        byte[] answer = new byte[512];
        Assert.Equal(DnsResult.Answered, zone.WriteResponse(DnsText.Query(name, type), answer, false, 0, out int length));
        return DnsText.Read(answer.AsSpan(0, length));
    }
}
