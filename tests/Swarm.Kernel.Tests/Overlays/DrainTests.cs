// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Swarm.Networking;
using Swarm.Networking.Overlays;
using Swarm.Tests.Overlays;

namespace Swarm.Kernel.Tests.Overlays;

/// <summary>Tests that no request fails while tasks are added and removed under load.</summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables")]
public sealed class DrainTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const int Clients = 16;
    private const int Turns = 6;
    private const int RequestsOfAConnection = 50;
    private readonly OverlayHosts _hosts = new(2, new HostNetworkingOptions { DrainTime = TimeSpan.FromMilliseconds(300) });

    public ValueTask DisposeAsync() => _hosts.DisposeAsync();

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task TasksComeAndGo_AndNoRequestFails(bool isPublished, bool isKeptAlive)
    {
        HostTask client = _hosts.Start(1, "client");
        client.IsServing = false;
        for (int i = 0; i < 4; i++)
        {
            _hosts.Start(1 + (i % 2));
        }

        _hosts.Apply();
        using var stop = new CancellationTokenSource();
        var clock = Stopwatch.StartNew();
        RequestClient[] clients =
        [
            .. Enumerable.Range(0, Clients).Select(_ => new RequestClient(a => AskUntil(a, client, isPublished, isKeptAlive, stop.Token))),
        ];
        Task watch = Task.Run(() => WatchAsync(clients));
        for (int turn = 0; turn < Turns; turn++)
        {
            // A new task is attached to replace the oldest one, which gets no new connections and stops when its last connection closes.
            HostTask old = _hosts.Tasks.First(static t => t.IsServing);
            HostTask next = _hosts.Start(1 + (turn % 2));
            next.IsServing = false;
            _hosts.Apply();
            next.IsServing = true;
            old.Weight = 0;
            _hosts.Apply();
            await Eventually.TrueAsync("the new task responds, and the old task has no connections", async () =>
            {
                await (watch.IsFaulted ? watch : Task.CompletedTask);
                Assert.False(watch.IsCompleted, "the clients stopped");
                return next.Server.ResponseCount > 0 && old.Server.IsIdle;
            });
            old.IsServing = false;
            _hosts.Apply();
            old.Server.Dispose();
        }

        await stop.CancelAsync();
        await watch;
        long answered = clients.Sum(static c => c.ResponseCount);
        output.WriteLine($"{answered} requests, {answered / clock.Elapsed.TotalSeconds:F0} a second, none failed");
    }

    /// <summary>Completes when the clients stop, and faults on the first failed request.</summary>
    private static async Task WatchAsync(RequestClient[] clients)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        do
        {
            foreach (RequestClient client in clients)
            {
                await client.CheckAsync();
            }
        } while (!clients.All(static c => c.Completion.IsCompletedSuccessfully) && await timer.WaitForNextTickAsync());
    }

    private void AskUntil(RequestClient asker, HostTask client, bool isPublished, bool isKeptAlive, CancellationToken stop)
    {
        IPEndPoint target = isPublished
            ? new IPEndPoint(_hosts.Hosts[0].Address, OverlayHosts.PublishedPort)
            : new IPEndPoint(OverlayHosts.VirtualAddress, TaskServer.Port);
        NetworkNamespace from = isPublished ? _hosts.Hosts[1].Namespace : client.Namespace;
        from.Run(() =>
        {
            // A client has 28,000 ports per address. Without this setting, each port stays in TIME_WAIT for a minute after its connection
            // closes.
            File.WriteAllText("/proc/sys/net/ipv4/tcp_tw_reuse", "1");
            while (!stop.IsCancellationRequested)
            {
                using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                asker.SendRequest(socket, target);

                // Many real clients reuse a connection for several requests.
                for (int more = 1; isKeptAlive && more < RequestsOfAConnection; more++)
                {
                    asker.SendRequest(socket);
                }
            }
        });
    }
}
