// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Dns;

namespace Swarm.Networking.Tests.Dns;

[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class DnsForwardingTests : IDisposable
{
    private static readonly DnsZone Zone = new(
        [new DnsNetwork("backend", [new DnsService("web", []) { VirtualAddresses = [IPAddress.Parse("10.0.1.2")] }])],
        "swarm.internal"
    );

    private readonly FakeUpstream _first = new();
    private readonly FakeUpstream _second = new();
    private readonly ManualTime _time = new();

    public void Dispose()
    {
        _first.Dispose();
        _second.Dispose();
    }

    [Fact]
    public async Task OtherNames_AreAskedElsewhere_AndForgedAnswersDropped()
    {
        await using DnsHost host = Host();
        Task<byte[]> answer = host.AskAsync(DnsText.Query("example.com", id: 77));
        byte[] asked = await _first.ReceiveAsync();
        Assert.NotEqual([0, 77], asked[..2]);

        byte[] otherId = FakeUpstream.Answer(asked, "6.6.6.1");
        otherId[1] ^= 1;
        byte[] otherName = FakeUpstream.Answer([.. asked[..2], .. DnsText.Query("example.org")[2..]], "6.6.6.2");
        byte[] question = [.. asked];
        foreach (byte[] forged in (byte[][])[otherId, otherName, question, [], FakeUpstream.Answer(asked, "1.2.3.4")])
        {
            await _first.SendAsync(forged);
        }

        byte[] got = await answer;
        Assert.Equal("NoError 1.2.3.4", DnsText.Read(got));
        Assert.Equal([0, 77], got[..2]);
        Assert.Equal(new DnsStatistics(0, 1, 0, 0, 0, 0), host.Server.Statistics);
    }

    [Fact]
    public async Task OwnNames_AreAnswered_WhateverTheOthersDo()
    {
        await using DnsHost host = Host();
        Assert.Equal("NoError", DnsText.Read(await host.AskAsync(DnsText.Query("web", DnsRecordType.Aaaa))));
        Assert.Equal("NxDomain", DnsText.Read(await host.AskAsync(DnsText.Query("nothing.swarm.internal", DnsRecordType.Aaaa))));
        Assert.True(_first.IsQuiet);
    }

    [Fact]
    public async Task Server_ThatIsSilent_IsFollowedByTheNext_AndAskedLastFromThenOn()
    {
        await using DnsHost host = Host();
        Task<byte[]> answer = host.AskAsync(DnsText.Query("example.com"));
        await _first.ReceiveAsync();
        _time.Advance(TimeSpan.FromSeconds(2));
        await _second.SendAsync(FakeUpstream.Answer(await _second.ReceiveAsync(), "1.1.1.1"));
        Assert.Equal("NoError 1.1.1.1", DnsText.Read(await answer));
        Assert.IsType<TimeoutException>(host.Server.LastError);

        answer = host.AskAsync(DnsText.Query("example.com"));
        await _second.SendAsync(FakeUpstream.Answer(await _second.ReceiveAsync(), "2.2.2.2"));
        Assert.Equal("NoError 2.2.2.2", DnsText.Read(await answer));
        Assert.True(_first.IsQuiet);

        _time.Advance(TimeSpan.FromSeconds(30));
        answer = host.AskAsync(DnsText.Query("example.com"));
        await _first.SendAsync(FakeUpstream.Answer(await _first.ReceiveAsync(), "3.3.3.3"));
        Assert.Equal("NoError 3.3.3.3", DnsText.Read(await answer));
    }

    [Fact]
    public async Task Servers_ThatAreAllSilent_AreAskedTwice_ThenItFails()
    {
        await using DnsHost host = Host();
        Task<byte[]> answer = host.AskAsync(DnsText.Query("example.com"));
        foreach (FakeUpstream upstream in (FakeUpstream[])[_first, _second, _first, _second])
        {
            await upstream.ReceiveAsync();
            _time.Advance(TimeSpan.FromSeconds(2));
        }

        Assert.Equal("ServerFailure", DnsText.Read(await answer));
        Assert.Equal(new DnsStatistics(0, 1, 1, 0, 0, 4), host.Server.Statistics);
    }

    // The clock is frozen, so this test would hang if the server waited for a timeout.
    [Fact]
    public async Task Server_ThatIsNotThere_OrCannotSay_IsFollowedByTheNextAtOnce()
    {
        _first.Dispose();
        await using DnsHost host = Host();
        Task<byte[]> answer = host.AskAsync(DnsText.Query("example.com"));
        await _second.SendAsync(FakeUpstream.Answer(await _second.ReceiveAsync(), "", code: DnsResponseCode.ServerFailure));
        Assert.Equal("ServerFailure", DnsText.Read(await answer));
    }

    [Fact]
    public async Task LongAnswer_IsFetchedOverTcp_IfTheClientTakesIt()
    {
        await using DnsHost host = Host();
        Task<byte[]> answer = host.AskAsync(DnsText.Query("example.com", edns: 4096));
        byte[] asked = await _first.ReceiveAsync();
        Assert.True(DnsMessage.TryRead(asked, out DnsMessage message));
        Assert.Equal(1232, message.UdpBytes);
        await _first.SendAsync(FakeUpstream.Answer(asked, "", DnsFlags.Truncated));
        using (Socket connection = await _first.AcceptAsync())
        {
            byte[] again = await DnsHost.ReadFramedAsync(connection);
            Assert.Equal(asked, again);
            await connection.SendAsync(DnsHost.Framed(FakeUpstream.Answer(again, "1.2.3.4")));
        }

        Assert.Equal("NoError 1.2.3.4", DnsText.Read(await answer));

        answer = host.AskAsync(DnsText.Query("example.com"));
        await _first.SendAsync(FakeUpstream.Answer(await _first.ReceiveAsync(), "1.2.3.4", DnsFlags.Truncated));
        Assert.Equal("NoError cut 1.2.3.4", DnsText.Read(await answer));
    }

    [Fact]
    public async Task ClientOverTcp_GetsLongAnswers()
    {
        await using DnsHost host = Host();
        using Socket client = host.Connect(ProtocolType.Tcp);
        await client.SendAsync(DnsHost.Framed(DnsText.Query("example.com", id: 99)));
        await _first.SendAsync(FakeUpstream.Answer(await _first.ReceiveAsync(), "", DnsFlags.Truncated));
        using Socket connection = await _first.AcceptAsync();
        byte[] answer = [.. FakeUpstream.Answer(await DnsHost.ReadFramedAsync(connection), "1.2.3.4"), .. new byte[60_000]];
        await connection.SendAsync(DnsHost.Framed(answer));
        byte[] got = await DnsHost.ReadFramedAsync(client);
        Assert.Equal((99, answer.Length, "NoError 1.2.3.4"), (got[1], got.Length, DnsText.Read(got)));
    }

    [Fact]
    public async Task Answer_LongerThanTheClientTakes_IsCut()
    {
        await using DnsHost host = Host();
        Task<byte[]> answer = host.AskAsync(DnsText.Query("example.com"));
        await _first.SendAsync([.. FakeUpstream.Answer(await _first.ReceiveAsync(), "1.2.3.4"), .. new byte[600]]);
        Assert.Equal("NoError cut", DnsText.Read(await answer));
    }

    [Fact]
    public async Task Questions_MoreThanMayWait_AreRejected()
    {
        await using DnsHost host = Host(static o => o.MaxForwardedQueries = 1);
        Task<byte[]> answer = host.AskAsync(DnsText.Query("one.example.com"));
        byte[] asked = await _first.ReceiveAsync();
        Assert.Equal("Refused", DnsText.Read(await host.AskAsync(DnsText.Query("two.example.com"))));
        await _first.SendAsync(FakeUpstream.Answer(asked, "1.2.3.4"));
        Assert.Equal("NoError 1.2.3.4", DnsText.Read(await answer));
    }

    [Theory]
    [InlineData(DnsResponseCode.ServerFailure)]
    [InlineData(DnsResponseCode.NxDomain)]
    public async Task WithoutOtherServers_TheAnswerComesAtOnce(DnsResponseCode code)
    {
        await using var host = new DnsHost(Zone, o => o.NoUpstreamResponseCode = code);
        Assert.Equal(code.ToString(), DnsText.Read(await host.AskAsync(DnsText.Query("example.com"))));
    }

    [Fact]
    public async Task Server_ThatIsSetToAskItself_NoticesIt()
    {
        (Socket udp, Socket tcp) = DnsServer.Listen(new IPEndPoint(IPAddress.Loopback, 0));
        await using var server = new DnsServer(
            udp,
            tcp,
            Zone,
            DnsHost.Options(o =>
            {
                o.Upstreams = [(IPEndPoint)udp.LocalEndPoint!];
                o.Time = _time;
            })
        );
        using var client = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        await client.ConnectAsync(server.UdpEndPoint);
        await client.SendAsync(DnsText.Query("example.com"));
        Assert.Equal("ServerFailure", DnsText.Read(await DnsHost.ReceiveAsync(client)));
        Assert.Equal(new DnsStatistics(0, 1, 1, 1, 0, 0), server.Statistics);
    }

    [Fact]
    public async Task Disposal_CancelsQueriesInProgress()
    {
        DnsHost host = Host();
        using Socket client = host.Connect(ProtocolType.Udp),
            connection = host.Connect(ProtocolType.Tcp);
        await client.SendAsync(DnsText.Query("one.example.com"));
        await _first.ReceiveAsync();
        await connection.SendAsync(DnsHost.Framed(DnsText.Query("two.example.com")));
        await _first.ReceiveAsync();
        await host.DisposeAsync();
        Assert.Empty(await DnsHost.ReadFramedAsync(connection));

        // The upstream server is stopped.
        await client.SendAsync(DnsText.Query("web"));
        Assert.Equal(
            SocketError.ConnectionRefused,
            (await Assert.ThrowsAsync<SocketException>(() => DnsHost.ReceiveAsync(client))).SocketErrorCode
        );
    }

    private DnsHost Host(Action<DnsServerOptions>? set = null) => new(Zone, o =>
        {
            o.Upstreams = [_first.EndPoint, _second.EndPoint];
            o.Time = _time;
            set?.Invoke(o);
        });
}
