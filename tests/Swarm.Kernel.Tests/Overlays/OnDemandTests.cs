// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking;
using Swarm.Networking.Overlays;
using Swarm.Tests.Overlays;

namespace Swarm.Kernel.Tests.Overlays;

/// <summary>
/// Tests a service whose clients wait while it has no tasks. The best balancer is IPVS if available, and nftables otherwise.
/// </summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables")]
public sealed class OnDemandTests : IAsyncDisposable
{
    private const string Id = "svcweb";
    private readonly List<Socket> _sockets = [];
    private OverlayHosts _hosts = null!;
    private bool _isClosed;
    private int _waiting;

    private OverlayHosts.Host First => _hosts.Hosts[0];

    public ValueTask DisposeAsync()
    {
        _sockets.ForEach(static s => s.Dispose());
        return _hosts.DisposeAsync();
    }

    [Theory]
    [InlineData(null)]
    [InlineData(BalancerKind.Iptables)]
    public async Task Clients_WithoutATaskOrWhileTheServiceIsClosed_Wait_AndAreCountedByTheirBalancer(BalancerKind? balancer)
    {
        HostTask client = Start(balancer);
        _hosts.Apply();

        // Every path to the service must report its client.
        NetworkNamespace outside = _hosts.Hosts[1].Namespace;
        (NetworkNamespace From, IPEndPoint To)[] ways =
        [
            (client.Namespace, new(OverlayHosts.VirtualAddress, TaskServer.Port)),
            (client.Namespace, new(OverlayHosts.VirtualAddressV6, TaskServer.Port)),
            (outside, new(First.Address, OverlayHosts.PublishedPort)),
            (outside, new(First.AddressV6, OverlayHosts.PublishedPort)),
        ];
        foreach ((NetworkNamespace from, IPEndPoint to) in ways)
        {
            using Socket udp = from.Run(() => new Socket(to.AddressFamily, SocketType.Dgram, ProtocolType.Udp));
            int before = Volatile.Read(ref _waiting);
            await udp.SendToAsync(new byte[1], to);
            await Eventually.TrueAsync(() => Volatile.Read(ref _waiting) > before);
        }

        Assert.True(First.Networking.Clients.Take()[Id]);
        Task<(string Task, string Client)>[] requests = [.. ways.Select(w => AskAsync(w.From, w.To))];
        await WaitForClientAsync();
        HostTask task = _hosts.Start(2);
        _hosts.Apply();
        Assert.All(await Task.WhenAll(requests), r => Assert.Equal(task.Name, r.Task));
        Assert.Equal([ways.Length, 0], _hosts.Hosts.Select(Count));

        // Existing connections keep working while the service is closed.
        _isClosed = true;
        First.Networking.Apply(_hosts.Desired(First));
        First.Networking.Clients.Take();
        Task<(string Task, string Client)> late = AskAsync(ways[2].From, ways[2].To);
        await WaitForClientAsync();
        Assert.Equal(task.Name, (await OverlayHosts.AskAsync(_sockets[0])).Task);
        Assert.Equal(ways.Length, Count(First));
        Assert.False(late.IsCompleted);
        _isClosed = false;
        First.Networking.Apply(_hosts.Desired(First));
        Assert.Equal(task.Name, (await late).Task);

        // A short-lived connection is detected even though it isn't open when any sample is taken.
        _sockets.ForEach(static s => s.Dispose());
        First.Networking.Clients.Take();
        await OverlayHosts.AskAsync(client.Namespace, OverlayHosts.VirtualAddress);
        await Eventually.TrueAsync(() => First.Networking.Clients.Take().ContainsKey(Id));
        await Eventually.TrueAsync(() => Count(First) == 0);
        Assert.Empty(First.Networking.Repair().Changes);
        AssertNotRefused(client);
    }

    [Fact]
    public async Task LastTask_IsDisabledUnderLoad_NoClientIsRefused()
    {
        HostTask client = Start(balancer: null),
            task = _hosts.Start(1);
        First.Networking.Apply(_hosts.Desired(First));
        using var stop = new CancellationTokenSource();
        var load = new RequestClient(asker =>
            client.Namespace.Run(() =>
            {
                while (!stop.IsCancellationRequested)
                {
                    using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                    asker.SendRequest(socket, new IPEndPoint(OverlayHosts.VirtualAddress, TaskServer.Port));
                }
            })
        );
        await Eventually.TrueAsync(() => load.ResponseCount > 0 || load.Completion.IsCompleted);

        task.Weight = 0;
        First.Networking.Apply(_hosts.Desired(First));
        await Eventually.TrueAsync(() => Volatile.Read(ref _waiting) > 0 || load.Completion.IsCompleted);
        task.Weight = 1;
        First.Networking.Apply(_hosts.Desired(First));
        await stop.CancelAsync();

        await load.Completion.WaitAsync(TestLimits.Hang);
        AssertNotRefused(client);
    }

    // IPVS refuses connections with ICMP. A client on the same kernel receives it during connect and ignores it, but other clients would
    // fail.
    private static void AssertNotRefused(HostTask client)
    {
        string[][] icmp = client.Namespace.Run(static () =>
            File.ReadLines("/proc/thread-self/net/snmp")
                .Where(static l => l.StartsWith("Icmp:", StringComparison.Ordinal))
                .Select(static l => l.Split(' '))
                .ToArray()
        );
        Assert.Equal("0", icmp[1][Array.IndexOf(icmp[0], "InDestUnreachs")]);
    }

    private static long Count(OverlayHosts.Host host) => host.Networking.CountConnections(new HashSet<string> { Id }).Values.Sum();

    // Returns a task that only acts as a client.
    private HostTask Start(BalancerKind? balancer)
    {
        _hosts = new OverlayHosts(2, new HostNetworkingOptions { Balancer = balancer })
        {
            Change = n => n with { Services = [n.Services[0] with { Id = Id, IsOnDemand = true, IsClosed = _isClosed }] },
        };
        First.Networking.Clients.OnWaiting = () => Interlocked.Increment(ref _waiting);
        HostTask client = _hosts.Start(1, "client");
        client.IsServing = false;
        return client;
    }

    private Task WaitForClientAsync() => Eventually.TrueAsync(() => First.Networking.Clients.Take().GetValueOrDefault(Id));

    private Task<(string Task, string Client)> AskAsync(NetworkNamespace from, IPEndPoint to)
    {
        _sockets.Add(from.Run(() => new Socket(to.AddressFamily, SocketType.Stream, ProtocolType.Tcp)));
        return OverlayHosts.AskAsync(_sockets[^1], to);
    }
}
