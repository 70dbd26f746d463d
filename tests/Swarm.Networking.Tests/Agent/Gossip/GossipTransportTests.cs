// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Core;

namespace Swarm.Agent.Networking.Tests.Gossip;

/// <summary>Connects two members with real sockets.</summary>
public sealed class GossipTransportTests : IAsyncDisposable
{
    private static readonly ReadOnlyMemory<byte> Key = new byte[16];
    private readonly List<GossipTransport> _transports = [];
    private readonly SemaphoreSlim _changes = new(0);

    public async ValueTask DisposeAsync()
    {
        foreach (GossipTransport transport in _transports)
        {
            await transport.DisposeAsync();
        }

        _changes.Dispose();
    }

    [Fact]
    public async Task TwoMembers_ExchangeTheirEntries_AndLaterChanges()
    {
        Member first = Create("first");
        Member second = Create("second");
        await first.StartAsync([]);
        await second.StartAsync([first.Address]);

        await WaitAsync(async () => await first.ReadAsync() == "second=1" && await second.ReadAsync() == "first=1");

        await first.SetAsync("2");
        await WaitAsync(async () => await second.ReadAsync() == "first=2");
    }

    [Fact]
    public async Task UnknownPeer_WithoutTheKeys_GetsNoResponse()
    {
        Member first = Create("first");
        await first.StartAsync([]);
        using var client = new TcpClient();
        await client.ConnectAsync(first.Address, TestContext.Current.CancellationToken);
        NetworkStream stream = client.GetStream();

        await stream.WriteAsync(new byte[] { 10, 0, 0, 0, 40, 1, 2, 3 }, TestContext.Current.CancellationToken);
        client.Client.Shutdown(SocketShutdown.Send);

        Assert.Equal(0, await stream.ReadAsync(new byte[1], TestContext.Current.CancellationToken));
    }

    [Fact]
    public void PortInUse_IsReported()
    {
        int port = TestPorts.Take();
        using var other = TcpListener.Create(port);
        other.Start();

        Assert.Throws<SocketException>(() => Open("first", port, static _ => { }));
    }

    private async Task WaitAsync(Func<Task<bool>> so)
    {
        while (!await so())
        {
            Assert.True(await _changes.WaitAsync(TestLimits.Hang));
        }
    }

    private Member Create(string name)
    {
        int port = TestPorts.Take();
        GossipTransport transport = Open(name, port, output =>
        {
            if (output is GossipOutput.NetworkChanged)
            {
                _changes.Release();
            }
        });
        _transports.Add(transport);
        return new Member(name, transport, new IPEndPoint(IPAddress.Loopback, port));
    }

    private static GossipTransport Open(string name, int port, Action<GossipOutput> report)
    {
        var machine = new GossipMachine(new GossipOptions { Name = name, Address = new IPEndPoint(IPAddress.Loopback, port) }, (ulong)port);
        Mailbox mailbox = new ThreadPoolMailboxFactory().Create(name);
        return new GossipTransport(new DockerGossipOptions { Port = port }, mailbox, machine, new GossipCipher([Key]), report);
    }

    private sealed record Member(string Name, GossipTransport Transport, IPEndPoint Address)
    {
        public Task StartAsync(IReadOnlyList<IPEndPoint> others) =>
            Transport.RunAsync(machine =>
            {
                machine.SetSeeds(others);
                Set(machine, "1");
                machine.Start(Transport.Now);
                return true;
            });

        public Task SetAsync(string value) =>
            Transport.RunAsync(machine =>
            {
                Set(machine, value);
                return true;
            });

        public Task<string> ReadAsync() =>
            Transport.RunAsync(static machine =>
                string.Join(
                    ' ',
                    machine.GetEntries("net").Select(static e => $"{e.Key}={System.Text.Encoding.ASCII.GetString(e.Value.Span)}")
                )
            );

        private void Set(GossipMachine machine, string value) =>
            machine.SetContent(["net"], [new GossipEntry("net", "t", Name, System.Text.Encoding.ASCII.GetBytes(value))], Transport.Now);
    }
}
