// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Dns;
using Swarm.Networking.Internal;

namespace Swarm.Networking.Tests.Dns;

/// <summary>Tests servers whose responses depend on the client, and servers that get other upstream servers.</summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class DnsClientZoneTests
{
    [Fact]
    public async Task Client_WithItsOwnZone_GetsItsNames_OverUdpAndTcp()
    {
        await using var host = new DnsHost(ZoneWith("10.0.0.1"));
        IPAddress known = IPAddress.Parse("127.0.0.2");
        host.Server.ClientZones = new Dictionary<IPAddress, DnsZone> { [known] = ZoneWith("10.0.0.2") };

        foreach (
            (IPAddress client, string address) in ((IPAddress, string)[])[(known, "10.0.0.2"), (IPAddress.Parse("127.0.0.3"), "10.0.0.1")]
        )
        {
            using Socket udp = host.Connect(ProtocolType.Udp, client);
            await udp.SendAsync(DnsText.Query("web"));
            Assert.Equal($"None {address}", DnsText.Read(await DnsHost.ReceiveAsync(udp)));
            using Socket tcp = host.Connect(ProtocolType.Tcp, client);
            await tcp.SendAsync(DnsHost.Framed(DnsText.Query("web")));
            Assert.Equal($"None {address}", DnsText.Read(await DnsHost.ReadFramedAsync(tcp)));
        }
    }

    [Fact]
    public async Task Upstreams_CanBeReplaced()
    {
        using var old = new FakeUpstream();
        using var current = new FakeUpstream();
        await using var host = new DnsHost(DnsZone.Empty, o => o.Upstreams = [old.EndPoint]);
        Assert.Equal([old.EndPoint], host.Server.Upstreams);
        host.Server.Upstreams = [current.EndPoint];

        Task<byte[]> answer = host.AskAsync(DnsText.Query("example.com"));
        await current.SendAsync(FakeUpstream.Answer(await current.ReceiveAsync(), "1.2.3.4"));

        Assert.Equal("None 1.2.3.4", DnsText.Read(await answer));
        Assert.True(old.IsQuiet);
    }

    [Fact]
    public void Tasks_WithoutAService_HaveNamesAndReverseNames()
    {
        var zone = new DnsZone([new DnsNetwork("back", [], [new DnsTask("box", [IPAddress.Parse("10.0.0.9")]) { Aliases = ["db"] }])]);

        Assert.Equal("None 10.0.0.9", Ask(zone, "box"));
        Assert.Equal("None 10.0.0.9", Ask(zone, "db.back"));
        Assert.Equal("None box.back", Ask(zone, "9.0.0.10.in-addr.arpa", DnsRecordType.DomainPointer));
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
