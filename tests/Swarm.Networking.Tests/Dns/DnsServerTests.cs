// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Dns;

namespace Swarm.Networking.Tests.Dns;

[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class DnsServerTests
{
    private static readonly DnsZone Zone = new([
        new DnsNetwork(
            "backend",
            [
                new DnsService("web", [new DnsTask("web.1.x", [IPAddress.Parse("10.0.1.11")])])
                {
                    VirtualAddresses = [IPAddress.Parse("10.0.1.2")],
                },
                new DnsService(
                    "many",
                    [
                        .. Enumerable
                            .Range(0, 100)
                            .Select(static i => new DnsTask(
                                "many." + i.ToString(CultureInfo.InvariantCulture),
                                [new IPAddress([10, 0, 2, (byte)i])]
                            )),
                    ]
                ),
            ]
        ),
    ]);

    // Uses the C library, as real programs do. It requests IPv4 and IPv6 addresses together, and retries truncated queries over TCP.
    [Fact]
    public async Task Programs_FindServicesAndTasks()
    {
        await using var host = new DnsHost(Zone);
        string file = Path.GetTempFileName();
        await File.WriteAllTextAsync(file, "nameserver 127.0.0.11\noptions ndots:0 timeout:30 attempts:5\n");
        string[] Find(string query) =>
            host.RunInside($"unshare -m sh -c 'mount --bind {file} /etc/resolv.conf && getent {query}'")
                .Split('\n', StringSplitOptions.RemoveEmptyEntries);
        try
        {
            Assert.Equal(["10.0.1.2"], Find("ahosts web").Select(static l => l.Split(' ')[0]).Distinct());
            Assert.EndsWith(" web.1.x.backend", Assert.Single(Find("hosts 10.0.1.11")), StringComparison.Ordinal);
            Assert.Equal(100, Find("ahosts tasks.many.backend").Select(static l => l.Split(' ')[0]).Distinct().Count());
        }
        finally
        {
            File.Delete(file);
        }

        Assert.Null(host.Server.LastError);
    }

    [Fact]
    public async Task Connection_TakesManyQuestions_AlsoInOnePiece()
    {
        await using var host = new DnsHost(Zone);
        using Socket client = host.Connect(ProtocolType.Tcp);
        byte[] questions =
        [
            .. DnsHost.Framed(DnsText.Query("web", id: 1)),
            .. DnsHost.Framed(DnsText.Query("many", id: 2)),
            .. DnsHost.Framed(DnsText.Query("web", DnsRecordType.Aaaa, id: 3)),
        ];
        await client.SendAsync(questions.AsMemory(0, 5));
        await client.SendAsync(questions.AsMemory(5));
        Assert.Equal("NoError 10.0.1.2", DnsText.Read(await DnsHost.ReadFramedAsync(client)));
        byte[] many = await DnsHost.ReadFramedAsync(client);
        Assert.Equal((2, 101), (many[1], DnsText.Read(many).Split(' ').Length));
        Assert.Equal("NoError", DnsText.Read(await DnsHost.ReadFramedAsync(client)));
    }

    [Fact]
    public async Task Connection_ThatIsIdle_IsClosed_AndMakesRoomForAnother()
    {
        var time = new ManualTime();
        await using var host = new DnsHost(Zone, o =>
        {
            o.Time = time;
            o.MaxConnections = 1;
        });
        using Socket first = host.Connect(ProtocolType.Tcp),
            second = host.Connect(ProtocolType.Tcp);
        byte[] question = DnsHost.Framed(DnsText.Query("web"));
        await first.SendAsync(question);
        await second.SendAsync(question);
        Assert.Equal("NoError 10.0.1.2", DnsText.Read(await DnsHost.ReadFramedAsync(first)));
        Assert.Equal(0, second.Available);

        time.Advance(TimeSpan.FromSeconds(11));
        Assert.Empty(await DnsHost.ReadFramedAsync(first));
        Assert.Equal("NoError 10.0.1.2", DnsText.Read(await DnsHost.ReadFramedAsync(second)));
    }

    [Theory]
    [InlineData("ffff")]
    [InlineData("0000")]
    [InlineData("000c" + "123481000000000000000000")]
    public async Task Connection_ThatSendsNoQuestion_IsClosed(string bytes)
    {
        await using var host = new DnsHost(Zone);
        using Socket client = host.Connect(ProtocolType.Tcp);
        await client.SendAsync(Convert.FromHexString(bytes));
        Assert.Empty(await DnsHost.ReadFramedAsync(client));
    }

    [Fact]
    public async Task Datagram_ThatIsTooLong_OrNoQuestion_DoesNotStopTheServer()
    {
        using var queries = new MetricRecorder("swarm.networking.dns.queries");
        await using var host = new DnsHost(Zone);
        using Socket client = host.Connect(ProtocolType.Udp);
        await client.SendAsync(new byte[3]);
        await client.SendAsync(new byte[9000]);
        await client.SendAsync(DnsText.Query("web"));
        Assert.Equal("FormatError", DnsText.Read(await DnsHost.ReceiveAsync(client)));
        Assert.Equal("NoError 10.0.1.2", DnsText.Read(await DnsHost.ReceiveAsync(client)));
        Assert.Equal(new DnsStatistics(2, 0, 0, 0, 1, 0), host.Server.Statistics);
        Assert.True(queries.Read(("result", "answered")).Count >= 2);
    }

    [Fact]
    public async Task Zone_ChangedUnderLoad_IsSeenWholeAndAtOnce()
    {
        DnsZone[] zones =
        [
            .. Enumerable
                .Range(0, 4)
                .Select(static i => new DnsZone([
                    new DnsNetwork(
                        "n",
                        [
                            new DnsService(
                                "web",
                                [
                                    new DnsTask("a", [new IPAddress([10, 0, (byte)i, 1])]),
                                    new DnsTask("b", [new IPAddress([10, 0, (byte)i, 2])]),
                                ]
                            ),
                        ]
                    ),
                ])),
        ];
        await using var host = new DnsHost(zones[0]);
        using var done = new CancellationTokenSource();
        Task<int>[] others =
        [
            .. Enumerable
                .Range(0, 2)
                .Select(_ =>
                    Task.Run(async () =>
                    {
                        using Socket client = host.Connect(ProtocolType.Udp);
                        int asked = 0;
                        for (; !done.IsCancellationRequested; asked++)
                        {
                            await client.SendAsync(DnsText.Query("web"));
                            string[] addresses = DnsText.Read(await DnsHost.ReceiveAsync(client)).Split(' ')[1..];
                            Assert.Equal(2, addresses.Distinct().Count());
                            Assert.Single(addresses.Select(static a => a.Split('.')[2]).Distinct());
                        }

                        return asked;
                    })
                ),
        ];
        for (int i = 0; i < 500; i++)
        {
            host.Server.Zone = zones[i % 4];
            Assert.Contains($" 10.0.{i % 4}.1", DnsText.Read(await host.AskAsync(DnsText.Query("web"))), StringComparison.Ordinal);
        }

        await done.CancelAsync();
        Assert.All(await Task.WhenAll(others), static asked => Assert.InRange(asked, 1, int.MaxValue));
    }

    [Fact]
    public async Task IncompleteZone_UnknownName_WaitsForTheNextZoneButNotForever()
    {
        await using var host = new DnsHost(
            new DnsZone([new DnsNetwork("backend", [], [new DnsTask("known", [IPAddress.Loopback])])]) { IsIncomplete = true }
        );
        using Socket client = host.Connect(ProtocolType.Udp);

        // There is no upstream server, so forwarding fails.
        Assert.DoesNotContain("NoError", DnsText.Read(await host.AskAsync(DnsText.Query("web"))), StringComparison.Ordinal);

        await client.SendAsync(DnsText.Query("web", id: 1));
        await client.SendAsync(DnsText.Query("known", id: 2));
        Assert.Equal("NoError 127.0.0.1", DnsText.Read(await DnsHost.ReceiveAsync(client)));
        host.Server.Zone = Zone;
        Assert.Equal("NoError 10.0.1.2", DnsText.Read(await DnsHost.ReceiveAsync(client)));
    }

    [Fact]
    public async Task Server_MadeInAMailbox_LeavesItAlone()
    {
        SynchronizationContext? before = SynchronizationContext.Current;
        var mailbox = new ClosedMailbox();
        SynchronizationContext.SetSynchronizationContext(mailbox);
        DnsHost host;
        try
        {
            host = new DnsHost(Zone);
            Assert.Same(mailbox, SynchronizationContext.Current);
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(before);
        }

        await using (host)
        {
            Assert.Equal("NoError 10.0.1.2", DnsText.Read(await host.AskAsync(DnsText.Query("web"))));
        }
    }

    [Fact]
    public void Settings_OutOfTheirRange_AreNamed()
    {
        Assert.Contains(nameof(DnsServerOptions.MaxUdpBytes), Rejected(static o => o.MaxUdpBytes = 100), StringComparison.Ordinal);
        Assert.Contains("Upstreams", Rejected(static o => o.Upstreams = [new IPEndPoint(IPAddress.Loopback, 0)]), StringComparison.Ordinal);
        Assert.Contains("UpstreamTimeout", Rejected(static o => o.UpstreamTimeout = TimeSpan.Zero), StringComparison.Ordinal);
        DnsHost.Options().Validate();
    }

    private static string Rejected(Action<DnsServerOptions> set) => Assert.Throws<ArgumentException>(DnsHost.Options(set).Validate).Message;

    private sealed class ClosedMailbox : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state) =>
            throw new InvalidOperationException("a task of the server ran in the mailbox");
    }
}
