// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Swarm.Networking;
using Swarm.Networking.Dns;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;
using Swarm.Networking.Overlays;
using Swarm.Tests.Overlays;

namespace Swarm.Kernel.Tests.Overlays;

/// <summary>Tests an overlay network on two hosts with the real kernel. Uses IPVS if available, and the packet filter otherwise.</summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables")]
public sealed class OverlayTests : IAsyncDisposable
{
    private readonly OverlayHosts _hosts = new(
        2,
        new HostNetworkingOptions
        {
            DrainTime = TimeSpan.Zero,
            Dns = new DnsServerOptions { Random = RandomNumberGenerator.Fill },
        }
    );

    public ValueTask DisposeAsync() => _hosts.DisposeAsync();

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task Tasks_ReachEachOther_AndTheServiceFromEverywhere()
    {
        HostTask[] tasks = [_hosts.Start(1), _hosts.Start(2), _hosts.Start(2)];
        _hosts.Apply();

        foreach (HostTask from in tasks)
        {
            foreach (HostTask to in tasks)
            {
                foreach (IPAddress address in to.Addresses)
                {
                    Assert.Equal(to.Name, (await OverlayHosts.AskAsync(from.Namespace, address)).Task);
                }
            }
        }

        foreach (IPAddress address in (IPAddress[])[OverlayHosts.VirtualAddress, OverlayHosts.VirtualAddressV6])
        {
            foreach (bool isUdp in (bool[])[false, true])
            {
                foreach (HostTask from in tasks)
                {
                    Assert.Equal([10, 10, 10], (await OverlayHosts.CountAsync(from.Namespace, address, 30, isUdp: isUdp)).Values);
                }
            }
        }
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task PublishedPort_LeadsToAllTasks_FromOutside_TheHostItself_AndItsLoopback()
    {
        // No task runs on the first host.
        HostTask[] tasks = [_hosts.Start(2), _hosts.Start(2)];
        _hosts.Apply();

        OverlayHosts.Host first = _hosts.Hosts[0];
        OverlayHosts.Host second = _hosts.Hosts[1];
        foreach (bool isUdp in (bool[])[false, true])
        {
            foreach (IPAddress address in (IPAddress[])[first.Address, IPAddress.Loopback])
            {
                Assert.Equal(
                    [5, 5],
                    (await OverlayHosts.CountAsync(first.Namespace, address, 10, OverlayHosts.PublishedPort, isUdp)).Values
                );
            }

            Assert.Equal(
                [5, 5],
                (await OverlayHosts.CountAsync(second.Namespace, first.Address, 10, OverlayHosts.PublishedPort, isUdp)).Values
            );
            Assert.Equal(
                [5, 5],
                (await OverlayHosts.CountAsync(second.Namespace, first.AddressV6, 10, OverlayHosts.PublishedPort, isUdp)).Values
            );
            Assert.Equal(
                [5, 5],
                (await OverlayHosts.CountAsync(tasks[0].Namespace, second.Address, 10, OverlayHosts.PublishedPort, isUdp)).Values
            );
        }
    }

    [Fact]
    public async Task DirectReturn_LetsTasksSeeTheClient_WhereThereIsIpvs()
    {
        HostTask client = _hosts.Start(1, "client");
        client.IsServing = false;
        _hosts.Start(1);
        _hosts.Start(2);
        _hosts.Change = static n => n with { IsDirectReturn = true };
        _hosts.Apply();

        bool isDirect = _hosts.Hosts[0].Networking.Balancer == BalancerKind.Ipvs;
        foreach (IPAddress address in (IPAddress[])[OverlayHosts.VirtualAddress, OverlayHosts.VirtualAddressV6])
        {
            Assert.Equal([5, 5], (await OverlayHosts.CountAsync(client.Namespace, address, 10)).Values);
            string seen = (await OverlayHosts.AskAsync(client.Namespace, address)).Client;
            Assert.Equal(isDirect, client.Addresses.Any(a => a.ToString() == seen));
        }

        Assert.Equal(
            [5, 5],
            (await OverlayHosts.CountAsync(_hosts.Hosts[1].Namespace, _hosts.Hosts[0].Address, 10, OverlayHosts.PublishedPort)).Values
        );
    }

    [Fact]
    public async Task LocalPort_LeadsToTasksOfItsHostOnly_WhichSeeTheClient()
    {
        _hosts.Start(1);
        HostTask local = _hosts.Start(2);
        _hosts.Change = static n => n with { Ports = [.. n.Ports.Select(static p => p with { IsLocal = true })] };
        _hosts.Apply();

        OverlayHosts.Host client = _hosts.Hosts[0];
        OverlayHosts.Host host = _hosts.Hosts[1];
        for (int i = 0; i < 4; i++)
        {
            Assert.Equal(
                (local.Name, $"{client.Address}"),
                await OverlayHosts.AskAsync(client.Namespace, host.Address, OverlayHosts.PublishedPort)
            );
        }
    }

    [Fact]
    public async Task FlowOfDatagrams_GoesToAnotherTask_WhenItsOwnIsGone()
    {
        HostTask client = _hosts.Start(1, "client");
        client.IsServing = false;
        HostTask[] tasks = [_hosts.Start(1), _hosts.Start(2)];
        _hosts.Apply();
        using Socket socket = client.Namespace.Run(static () => new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp));
        (string first, _) = await OverlayHosts.AskAsync(socket, new IPEndPoint(OverlayHosts.VirtualAddress, TaskServer.Port));
        Assert.Equal(first, (await OverlayHosts.AskAsync(socket)).Task);

        HostTask gone = Assert.Single(tasks, t => t.Name == first);
        gone.IsServing = false;
        _hosts.Apply();
        _hosts.RemoveDrained();
        gone.Server.Dispose();

        // If IPVS also tracks the connection, the first packet after the task is removed is lost.
        string next = "";
        for (long start = Stopwatch.GetTimestamp(); next.Length == 0 && Stopwatch.GetElapsedTime(start) < TestLimits.Hang; )
        {
            try
            {
                (next, _) = await OverlayHosts.AskAsync(socket, timeout: OverlayHosts.Lost);
            }
            catch (OperationCanceledException)
            {
                // The request got no response.
            }
        }

        Assert.Equal(Assert.Single(tasks, t => t != gone).Name, next);
    }

    [Fact]
    public async Task ConnectionWithoutReply_GoesToAnotherTask_WhenItsOwnIsGone()
    {
        HostTask client = _hosts.Start(1, "client");
        client.IsServing = false;
        HostTask gone = _hosts.Start(2);
        _hosts.Apply();

        // The connection's first packet is lost on its way to the task. Apply repairs the link.
        using (LinkClient links = gone.Namespace.Run(static () => new LinkClient()))
        {
            links.Apply(b => b.SetLink(links.FindLink("eth0")!.Index, new LinkSettings { IsUp = false }));
        }

        Task<(string Task, string Client)> request = OverlayHosts.AskAsync(client.Namespace, OverlayHosts.VirtualAddress);
        HostTask next = _hosts.Start(1);
        gone.IsServing = false;
        _hosts.Apply();

        Assert.Equal(next.Name, (await request).Task);
    }

    [Fact]
    public async Task FlowOfDatagrams_BegunBeforeAnyTask_ReachesTheFirst()
    {
        HostTask client = _hosts.Start(1, "client");
        client.IsServing = false;
        _hosts.Apply();
        using Socket socket = client.Namespace.Run(static () => new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp));
        await Assert.ThrowsAnyAsync<Exception>(() =>
            OverlayHosts.AskAsync(socket, new IPEndPoint(OverlayHosts.VirtualAddress, TaskServer.Port))
        );

        HostTask first = _hosts.Start(2);
        _hosts.Apply();

        Assert.Equal(first.Name, (await OverlayHosts.AskAsync(socket)).Task);
    }

    [Fact]
    public async Task PersistentClient_StaysWithItsTask_AtThePublishedPortToo()
    {
        HostTask client = _hosts.Start(1, "client");
        client.IsServing = false;
        _hosts.Start(1);
        _hosts.Start(2);
        _hosts.Change = static n =>
            n with
            {
                Services = [.. n.Services.Select(static s => s with { Persistence = TimeSpan.FromMinutes(5) })],
            };
        _hosts.Apply();

        Assert.Single(await OverlayHosts.CountAsync(client.Namespace, OverlayHosts.VirtualAddress, 6));
        Assert.Single(await OverlayHosts.CountAsync(_hosts.Hosts[1].Namespace, _hosts.Hosts[0].Address, 6, OverlayHosts.PublishedPort));
    }

    [Fact]
    public async Task Tunnel_IsRecreated_WhenItsPortChanges()
    {
        HostTask[] tasks = [_hosts.Start(1), _hosts.Start(2)];
        _hosts.Apply();
        _hosts.TunnelPort = 4791;
        _hosts.Apply();
        Assert.Equal(tasks[1].Name, (await OverlayHosts.AskAsync(tasks[0].Namespace, tasks[1].Addresses[0])).Task);
        using NetworkNamespace sandbox = NetworkNamespace.OpenNamed(_hosts.SandboxOf(_hosts.Hosts[0]));
        using LinkClient links = sandbox.Run(static () => new LinkClient());
        Assert.Equal(4791, Assert.Single(links.GetLinks(), static l => l.Tunnel is not null).Tunnel!.Port);
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task Names_LeadToServicesAndTasks_AtTheUsualAddress()
    {
        HostTask[] tasks = [_hosts.Start(1), _hosts.Start(2)];
        _hosts.Apply();

        Assert.Equal([OverlayHosts.VirtualAddress], await TaskDnsClient.ResolveAsync(tasks[0].Namespace, "web"));
        IReadOnlyList<IPAddress> found = await TaskDnsClient.ResolveAsync(tasks[1].Namespace, "tasks.web");
        Assert.Equal(tasks.Select(static t => t.Addresses[0]), found.OrderBy(static a => a.ToString(), StringComparer.Ordinal));
        tasks[0].IsServing = false;
        _hosts.Apply();
        Assert.Equal([tasks[1].Addresses[0]], await TaskDnsClient.ResolveAsync(tasks[0].Namespace, "tasks.web"));
    }

    [Fact]
    public async Task PacketsOfFullSize_PassWhole()
    {
        HostTask[] tasks = [_hosts.Start(1), _hosts.Start(2)];
        _hosts.Apply();
        using Socket socket = tasks[0]
            .Namespace.Run(static () => new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp));
        socket.DontFragment = true;
        await socket.ConnectAsync(tasks[1].Addresses[0], TaskServer.Port);
        byte[] answer = new byte[100];
        using var limit = new CancellationTokenSource(TestLimits.Hang);

        // This is 1,450 bytes with the IP and UDP headers.
        await socket.SendAsync(new byte[1422], limit.Token);
        Assert.True(await socket.ReceiveAsync(answer, limit.Token) > 0);
        SocketException tooLong = await Assert.ThrowsAsync<SocketException>(async () =>
            await socket.SendAsync(new byte[1423], limit.Token)
        );
        Assert.Equal(SocketError.MessageSize, tooLong.SocketErrorCode);
    }

    [Fact]
    public async Task HostThatWasCutOff_IsReachedAgain()
    {
        HostTask[] tasks = [_hosts.Start(1), _hosts.Start(2)];
        _hosts.Apply();
        Assert.Equal([2, 2], (await OverlayHosts.CountAsync(tasks[0].Namespace, OverlayHosts.VirtualAddress, 4)).Values);

        _hosts.SetLinkState(2, isUp: false);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
            OverlayHosts.AskAsync(tasks[0].Namespace, tasks[1].Addresses[0], timeout: OverlayHosts.Lost)
        );
        Assert.Equal(tasks[1].Name, (await OverlayHosts.AskAsync(tasks[1].Namespace, tasks[1].Addresses[0])).Task);

        _hosts.SetLinkState(2, isUp: true);
        _hosts.RemoveDrained();
        Assert.Equal([2, 2], (await OverlayHosts.CountAsync(tasks[0].Namespace, OverlayHosts.VirtualAddress, 4)).Values);
    }

    [Fact]
    public async Task TwoOwnersOnOneHost_LeaveEachOtherAlone()
    {
        HostTask task = _hosts.Start(1);
        _hosts.Apply();
        using var hosts = new SecondOwner(_hosts.Hosts[0].Namespace);
        Assert.Empty(hosts.Apply().Failures);

        Assert.Equal(task.Name, (await OverlayHosts.AskAsync(task.Namespace, OverlayHosts.VirtualAddress)).Task);
        Assert.Equal("other", (await OverlayHosts.AskAsync(hosts.Task.Namespace, OverlayHosts.VirtualAddress)).Task);
        Assert.Equal(
            task.Name,
            (await OverlayHosts.AskAsync(_hosts.Hosts[0].Namespace, _hosts.Hosts[0].Address, OverlayHosts.PublishedPort)).Task
        );
        Assert.Equal(
            "other",
            (await OverlayHosts.AskAsync(_hosts.Hosts[0].Namespace, _hosts.Hosts[0].Address, OverlayHosts.PublishedPort + 1)).Task
        );
        Assert.Empty(_hosts.Hosts[0].Networking.Repair().Changes);
        Assert.Empty(hosts.Clear().Failures);
        Assert.Empty(_hosts.Hosts[0].Networking.Repair().Changes);
        Assert.Equal(
            task.Name,
            (await OverlayHosts.AskAsync(_hosts.Hosts[0].Namespace, _hosts.Hosts[0].Address, OverlayHosts.PublishedPort)).Task
        );
    }

    [Fact]
    public async Task RealProcesses_OnBothHosts_TakeTurns()
    {
        HostTask[] tasks = [_hosts.Start(1), _hosts.Start(2), _hosts.Start(2)];
        _hosts.Apply();
        var processes = new List<Process>();
        DirectoryInfo folder = Directory.CreateTempSubdirectory();
        try
        {
            foreach (HostTask task in tasks)
            {
                string home = folder.CreateSubdirectory(task.Name).FullName;
                File.WriteAllText(Path.Combine(home, "index.html"), task.Name);
                processes.Add(task.Namespace.Run(() => Process.Start("busybox", ["httpd", "-f", "-p", "80", "-h", home])));
            }

            var answers = new Dictionary<string, int>(StringComparer.Ordinal);
            using var http = new HttpClient(
                new SocketsHttpHandler { PooledConnectionLifetime = TimeSpan.Zero, ConnectCallback = ConnectAsync }
            );
            while (answers.Count < 3 || answers.Values.Sum() < 30)
            {
                try
                {
                    string answer = await http.GetStringAsync(
                        new Uri($"http://{OverlayHosts.VirtualAddress}/"),
                        TestContext.Current.CancellationToken
                    );
                    answers[answer] = answers.GetValueOrDefault(answer) + 1;
                }
                catch (Exception e) when (e is HttpRequestException or SocketException)
                {
                    // One of the tasks isn't listening yet.
                    answers.Clear();
                }
            }

            Assert.Equal([10, 10, 10], answers.Values);
        }
        finally
        {
            processes.ForEach(static p => p.Kill());
            folder.Delete(recursive: true);
        }

        async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
        {
            Socket socket = tasks[0]
                .Namespace.Run(static () => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
            await socket.ConnectAsync(OverlayHosts.VirtualAddress, 80, cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        }
    }
}
