// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Networking;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;
using Swarm.Runtime;
using Swarm.Runtime.Internal;
using Swarm.Tests.Overlays;
using static Swarm.Agent.Networking.Tests.Mapping.Cluster;
using TaskState = Swarm.Api.Ext.NetworkTask.Types.State;

namespace Swarm.Agent.Networking.Tests.Host;

/// <summary>Tests two nodes on the real kernel. Their managers send the content that a real cluster would. Requires root.</summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class NodeNetworksTests : IAsyncDisposable
{
    private static readonly IPAddress VirtualAddress = IPAddress.Parse("10.0.1.2");
    private readonly TestHosts _hosts = new();
    private readonly List<IDisposable> _servers = [];

    public async ValueTask DisposeAsync()
    {
        _servers.ForEach(static s => s.Dispose());
        await _hosts.DisposeAsync();
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task Tasks_OnTwoNodes_ReachEachOther_TheirServiceAndTheOutside()
    {
        await StartNodesAsync();
        NetworkNamespace first = await StartTaskAsync(_hosts.First, 1),
            second = await StartTaskAsync(_hosts.Second, 2);

        // A task only gets connections once it is ready.
        await _hosts.SendAsync(Web(1, 1, TaskState.Starting), Web(2, 2));
        Assert.Equal(["web2"], (await OverlayHosts.CountAsync(first, VirtualAddress, 4)).Keys);
        await _hosts.SendAsync(Web(1, 1));
        Assert.Equal([5, 5], (await OverlayHosts.CountAsync(second, VirtualAddress, 10)).Values);
        Assert.Equal(("web1", "10.0.1.12"), await OverlayHosts.AskAsync(second, IPAddress.Parse("10.0.1.11")));

        Assert.Equal([VirtualAddress], await TaskDnsClient.ResolveAsync(first, "web"));
        Assert.Equal(2, (await TaskDnsClient.ResolveAsync(first, "tasks.web")).Count);
        Assert.Equal([IPAddress.Parse("10.0.1.12")], await TaskDnsClient.ResolveAsync(first, "web.2.task2.back"));

        // The other machine is outside the networks.
        Serve("outside", _hosts.Second.Machine);
        Assert.Equal(("outside", $"{_hosts.First.Address}"), await OverlayHosts.AskAsync(first, _hosts.Second.Address));
    }

    [Fact]
    public async Task NameOfServicesInSeveralStacks_LeadsToTheOwnStack()
    {
        await StartNodesAsync();
        NetworkNamespace task = await StartTaskAsync(_hosts.First, 1);
        NetworkChange own = WebService(static s => Change(s, "a")),
            other = WebService(static s =>
            {
                Change(s, "b");
                (s.Id, s.VirtualAddresses[0].Addresses[0], s.VirtualAddresses[1].Addresses[0]) = ("svcother", "10.0.0.3/24", "10.0.1.3/24");
                s.Ports.Clear();
            });
        await _hosts.First.Manager.SendAsync(own, other);

        Assert.Equal([VirtualAddress], await TaskDnsClient.ResolveAsync(task, "web"));
        Assert.Equal([VirtualAddress], await TaskDnsClient.ResolveAsync(task, "web.back"));
        Assert.Equal([IPAddress.Parse("10.0.1.3")], await TaskDnsClient.ResolveAsync(task, "b_web"));

        static void Change(NetworkService service, string stack)
        {
            service.Name = $"{stack}_web";
            service.Stack = stack;
            service.VirtualAddresses[1].Aliases.Add("web");
        }
    }

    [Fact]
    public async Task PublishedPort_WorksOnEachNode()
    {
        await StartNodesAsync();
        await StartTaskAsync(_hosts.Second, 2);
        await _hosts.SendAsync(Web(2, 2));

        Assert.Equal("web2", (await OverlayHosts.AskAsync(_hosts.Second.Machine, _hosts.First.Address, 30000)).Task);
        Assert.Equal("web2", (await OverlayHosts.AskAsync(_hosts.First.Machine, _hosts.Second.Address, 30000)).Task);
        Assert.Equal("web2", (await OverlayHosts.AskAsync(_hosts.First.Machine, IPAddress.Loopback, 30000)).Task);
    }

    [Fact]
    public async Task PublishedPort_OfAnotherProgram_IsReportedAtOnce()
    {
        var reported = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _hosts.First.Networks.WatchDescription(() => reported.TrySetResult());
        using Socket other = _hosts.First.Machine.Run(static () =>
            new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
        );
        other.Bind(new IPEndPoint(IPAddress.Any, 30000));
        other.Listen();

        await StartNodesAsync();
        await StartTaskAsync(_hosts.Second, 2);
        await _hosts.SendAsync(Web(2, 2));

        await reported.Task.WaitAsync(TestLimits.Hang);
        NodeDescription description = await _hosts.First.Networks.DescribeAsync();
        Assert.StartsWith(
            "it is in use by another process",
            description.Engine.Labels[NodeProblems.GetPortLabel(30000, "tcp")],
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Restart_KeepsNamespacesAndConnections_AlsoWithoutAManager()
    {
        await StartNodesAsync();
        NetworkNamespace first = await StartTaskAsync(_hosts.First, 1);
        await StartTaskAsync(_hosts.Second, 2);
        await _hosts.SendAsync(Web(2, 2));
        using Socket open = first.Run(static () => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
        Assert.Equal("web2", (await OverlayHosts.AskAsync(open, new IPEndPoint(VirtualAddress, TaskServer.Port))).Task);
        IReadOnlyList<string> namespaces = _hosts.First.Namespaces;

        await _hosts.First.RestartAsync();
        Assert.Equal(namespaces, _hosts.First.Namespaces);
        Assert.Equal("web2", (await OverlayHosts.AskAsync(open)).Task);

        // The agent restarts and has lost its task list. Then a manager sends the task.
        await _hosts.First.Networks.ReconcileAsync(null);
        Assert.Equal(namespaces, _hosts.First.Namespaces);
        Assert.Equal("web2", (await OverlayHosts.AskAsync(open)).Task);
        await _hosts.First.Networks.ReconcileAsync(["task1"]);
        TaskNamespace? again = await _hosts.First.Networks.CreateNamespaceAsync(TaskObject(1, IngressNetwork(), BackNetwork()));
        Assert.True(first.IsAt(again!.Path));
        Assert.Equal("web2", (await OverlayHosts.AskAsync(open)).Task);
        Assert.Equal("web2", (await OverlayHosts.AskAsync(first, IPAddress.Parse("10.0.1.12"))).Task);

        // After another restart, the agent no longer has the task.
        await _hosts.First.RestartAsync();
        await _hosts.First.StartAsync();
        Assert.DoesNotContain(_hosts.First.Namespaces, static n => n.EndsWith("-task1", StringComparison.Ordinal));
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task Restart_NamesResolveThroughout_AndRestoringEndsWithTheManagersState()
    {
        await _hosts.First.Networks.ReconcileAsync(null);
        Assert.False(_hosts.First.Networks.IsRestoring);
        await StartNodesAsync();
        NetworkNamespace task = await StartTaskAsync(_hosts.First, 1);

        await _hosts.First.RestartAsync();
        Assert.Equal([VirtualAddress], await TaskDnsClient.ResolveAsync(task, "web"));
        await _hosts.First.StartAsync("task1");
        Assert.Equal([VirtualAddress], await TaskDnsClient.ResolveAsync(task, "web"));
        Assert.True(_hosts.First.Networks.IsRestoring);

        await _hosts.First.Manager.SendAsync(BackNetwork(), IngressNetwork(), NodeItem(1), WebService(), Web(1, 1));
        Assert.False(_hosts.First.Networks.IsRestoring);
        await Eventually.TrueAsync("the task has a name", async () => (await TaskDnsClient.ResolveAsync(task, "tasks.web")).Count == 1);
    }

    [Fact]
    public async Task Restart_KeepsThePacketSize_AndTasksBesideABrokenNamespace()
    {
        const int mtu = 1230;
        using (LinkClient machine = _hosts.First.Machine.Run(static () => new LinkClient()))
        {
            machine.Apply(b => b.SetLink(machine.FindLink("net0")!.Index, new LinkSettings { Mtu = mtu + 50 }));
        }

        await StartNodesAsync();
        NetworkNamespace task = await StartTaskAsync(_hosts.First, 1);
        using LinkClient links = task.Run(static () => new LinkClient());
        Assert.Equal(mtu, links.FindLink("eth0")!.Mtu);

        // The node cannot delete this stale task's file, because its ID is invalid.
        string own = _hosts.First.Namespaces.Single(static n => n.EndsWith("-task1", StringComparison.Ordinal));
        NetworkNamespace.Create(own.Replace("task1", "no.task", StringComparison.Ordinal)).Dispose();
        await _hosts.First.RestartAsync();
        await _hosts.First.Networks.ReconcileAsync(["task1"]);

        Assert.Equal(mtu, links.FindLink("eth0")?.Mtu);
        Assert.DoesNotContain(_hosts.First.Namespaces, static n => n.EndsWith("no.task", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Restart_DiskCannotReadTheFileOfATask_OtherTasksKeepTheirConnections()
    {
        await StartNodesAsync();
        NetworkNamespace task = await StartTaskAsync(_hosts.First, 1);
        using LinkClient links = task.Run(static () => new LinkClient());
        File.CreateSymbolicLink(Path.Combine(_hosts.First.TasksDirectory, "task2"), "/proc/self/mem");

        await _hosts.First.RestartAsync();
        await _hosts.First.Networks.ReconcileAsync(null);

        Assert.NotNull(links.FindLink("eth0"));
    }

    [Fact]
    public async Task Network_IsCreatedAgainWhileATaskUsesTheFormerOne_TasksOfBothKeepTheirLinks()
    {
        await StartNodesAsync();
        NetworkNamespace former = await StartTaskAsync(_hosts.First, 1);
        int formerLink = GetLinkIndex(former, "eth1");

        // Nodes order their networks by ID. The new network comes first.
        NetworkChange again = Network("again", "back", 4098, "10.0.2.0/24", "10.0.2.201/24");
        await _hosts.First.Manager.SendAsync(again);
        var attachment = new Api.Objects.NetworkAttachment { Network = again.Network.Network, Addresses = { "10.0.2.11/24" } };
        TaskNamespace? created = await _hosts.First.Networks.CreateNamespaceAsync(
            new ClusterTask { Id = "task3", Networks = { attachment } }
        );
        using NetworkNamespace current = NetworkNamespace.Open(created!.Path);
        int currentLink = GetLinkIndex(current, "eth0");
        Assert.Equal(formerLink, GetLinkIndex(former, "eth1"));

        await _hosts.First.Networks.ReleaseAsync("task1");
        NetworkChange removed = BackNetwork();
        removed.IsRemoved = true;
        await _hosts.First.Manager.SendAsync(removed);
        Assert.Equal(currentLink, GetLinkIndex(current, "eth0"));
    }

    [Fact]
    public async Task Container_ReplacesTheLastTaskOfTheNode_GetsTheNewBalancerAsItsDnsServer()
    {
        await StartNodesAsync();

        // The task arrives before the changes to its network.
        Task<IReadOnlyList<ContainerNetwork>> networks = _hosts.First.Networks.GetContainerNetworksAsync(TaskObject(3, BackNetwork()));

        // As long as the node has no balancer on a network, it receives tasks without their addresses on that network.
        await _hosts.First.Manager.SendAsync(Web(3, 1, TaskState.Starting, static t => t.Networks.RemoveAt(1)));
        await _hosts.First.Manager.SendAsync(Network(Back, "back", 4097, "10.0.1.0/24", "10.0.1.203/24"), Web(3, 1, TaskState.Starting));

        Assert.Equal([IPAddress.Parse("10.0.1.203")], Assert.Single(await networks).DnsServers);
    }

    [Fact]
    public async Task Machine_Restarts_HasItsPortsAndNetworksAgain_WithoutAManager()
    {
        await StartNodesAsync();
        await _hosts.First.Networks.CreateNamespaceAsync(TaskObject(1, IngressNetwork(), BackNetwork()));
        await StartTaskAsync(_hosts.Second, 2);
        await _hosts.SendAsync(Web(2, 2));

        await _hosts.First.RebootAsync();
        Assert.Empty(_hosts.First.Namespaces);
        await _hosts.First.Networks.ReconcileAsync(["task1"]);
        Assert.Equal("web2", (await OverlayHosts.AskAsync(_hosts.Second.Machine, _hosts.First.Address, 30000)).Task);

        // The agent restarts its task.
        NetworkNamespace first = await StartTaskAsync(_hosts.First, 1);
        Assert.Equal("web2", (await OverlayHosts.AskAsync(first, VirtualAddress)).Task);
    }

    [Fact]
    public async Task Change_IsAcknowledged_WhenTheKernelUsesIt()
    {
        const int changes = 40;
        await StartNodesAsync();
        NetworkNamespace client = await StartTaskAsync(_hosts.First, 1);
        await StartTaskAsync(_hosts.Second, 2);
        await _hosts.First.Manager.SendAsync(Web(1, 1));
        var times = new List<double>();
        for (int i = 0; i < changes; i++)
        {
            bool isReady = i % 2 == 0;
            string[] expected = isReady ? ["web1", "web2"] : ["web1"];
            long start = Stopwatch.GetTimestamp();
            await _hosts.First.Manager.SendAsync(Web(2, 2, isReady ? TaskState.Ready : TaskState.Starting));
            times.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
            Assert.Equal(expected, (await OverlayHosts.CountAsync(client, VirtualAddress, 4)).Keys);
        }

        times.Sort();
        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"| change of a task until the kernel uses it | median {times[changes / 2]:0.0} ms | slowest of {changes}: {times[^1]:0.0} ms |"
            )
        );
    }

    [Fact]
    public async Task EncryptedNetwork_ConnectsTwoNodes_WhileTheManagersReplaceTheKeys()
    {
        IPAddress other = IPAddress.Parse("10.0.1.12");
        await _hosts.First.Networks.SetKeysAsync(Keys(1));
        await _hosts.Second.Networks.SetKeysAsync(Keys(1));
        await StartNodesAsync(("encrypted", ""));
        NetworkNamespace first = await StartTaskAsync(_hosts.First, 1);
        await StartTaskAsync(_hosts.Second, 2);
        if (_hosts.First.Networks.GetFailures().Any(static f => f.Contains("this kernel does not support ESP", StringComparison.Ordinal)))
        {
            Assert.Contains(
                "this kernel does not support ESP",
                (await _hosts.First.Networks.DescribeAsync()).GetProblem(),
                StringComparison.Ordinal
            );

            // Without encryption, the nodes must not be connected.
            await Assert.ThrowsAnyAsync<Exception>(() => OverlayHosts.AskAsync(first, other, timeout: OverlayHosts.Lost));
            return;
        }

        for (ulong oldest = 2; oldest <= 4; oldest++)
        {
            // The nodes receive the keys one at a time.
            await _hosts.First.Networks.SetKeysAsync(Keys(oldest));
            Assert.Equal("web2", (await OverlayHosts.AskAsync(first, other)).Task);
            await _hosts.Second.Networks.SetKeysAsync(Keys(oldest));
            Assert.Equal("web2", (await OverlayHosts.AskAsync(first, other)).Task);
        }
    }

    [Fact]
    public async Task Drain_WaitsForTheOtherNodes_AndReleaseRemovesTheTask()
    {
        await StartNodesAsync();
        NetworkNamespace client = await StartTaskAsync(_hosts.First, 1);
        await StartTaskAsync(_hosts.Second, 2);
        await _hosts.SendAsync(Web(1, 1), Web(2, 2));

        Task drained = _hosts.First.Networks.DrainAsync(TaskObject(1, IngressNetwork(), BackNetwork()));

        // The task's own node stops routing connections to it immediately. The other node stops when the managers tell it to.
        await _hosts.First.Manager.SendAsync(Web(2, 2));
        Assert.Equal(["web2"], (await OverlayHosts.CountAsync(client, VirtualAddress, 4)).Keys);
        Assert.False(drained.IsCompleted);
        await _hosts.Second.Manager.SendAsync(Web(1, 1, TaskState.Draining));
        await _hosts.First.Manager.SendAsync(Web(1, 1, TaskState.Drained));
        await drained.WaitAsync(TestLimits.Hang);

        await _hosts.First.Networks.ReleaseAsync("task1");
        Assert.DoesNotContain(_hosts.First.Namespaces, static n => n.EndsWith("-task1", StringComparison.Ordinal));
        await _hosts.First.Networks.ReleaseAsync("task1");
    }

    [Fact]
    public async Task Drain_EndsWithTheSession_BecauseNoManagerCanInformTheOtherNodes()
    {
        await StartNodesAsync();
        await StartTaskAsync(_hosts.First, 1);
        await _hosts.SendAsync(Web(1, 1));
        Task drained = _hosts.First.Networks.DrainAsync(TaskObject(1, IngressNetwork(), BackNetwork()));

        await _hosts.First.DisconnectAsync();

        // On its own, the node would wait for the full timeout.
        await drained.WaitAsync(TestLimits.Hang / 2);
    }

    [Fact]
    public async Task NodeThatLeaves_LeavesNothing()
    {
        await StartNodesAsync();
        await StartTaskAsync(_hosts.First, 1);
        Assert.NotEmpty(_hosts.First.Namespaces);

        await _hosts.First.Networks.ClearAsync();

        Assert.Empty(_hosts.First.Namespaces);
        await Assert.ThrowsAnyAsync<SocketException>(() => OverlayHosts.AskAsync(_hosts.Second.Machine, _hosts.First.Address, 30000));
    }

    [Fact]
    public async Task NodeWithoutTasks_PublishesPorts_OnlyWhileItRuns()
    {
        await StartNodesAsync();
        await StartTaskAsync(_hosts.Second, 2);
        await _hosts.SendAsync(Web(2, 2));
        Assert.NotEmpty(_hosts.First.Namespaces);

        await _hosts.First.RestartAsync();
        Assert.Empty(_hosts.First.Namespaces);

        // The next startup doesn't need a manager.
        await _hosts.First.Networks.ReconcileAsync([]);
        Assert.Equal("web2", (await OverlayHosts.AskAsync(_hosts.Second.Machine, _hosts.First.Address, 30000)).Task);
    }

    [Fact]
    public async Task NodeWithAnotherDirectory_ReplacesTheNetworksOfTheFormerNode()
    {
        await StartNodesAsync();
        await StartTaskAsync(_hosts.First, 1);
        await StartTaskAsync(_hosts.Second, 2);
        await _hosts.SendAsync(Web(2, 2));
        IReadOnlyList<string> former = _hosts.First.Namespaces;
        Assert.NotEmpty(former);

        // The old networks keep working until the new node has one.
        await _hosts.First.ReplaceAsync();
        await _hosts.First.StartAsync();
        Assert.Empty(former.Except(NetworkNamespace.GetNames()));

        // The port is routed through the tunnel to the other machine. Two tunnels cannot share a VXLAN ID.
        await _hosts.First.Manager.SendAsync([BackNetwork(), IngressNetwork(), NodeItem(1), NodeItem(2), WebService(), Web(2, 2)]);
        Assert.Equal("web2", (await OverlayHosts.AskAsync(_hosts.Second.Machine, _hosts.First.Address, 30000)).Task);
        Assert.Empty(former.Intersect(NetworkNamespace.GetNames()));
    }

    [Fact]
    public async Task SecondNodeOnTheSameMachine_SaysWhyItHasNoNetworks()
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory();
        var options = new NodeNetworksOptions { StateDirectory = directory.FullName, HasDockerPlugin = false };
        await using NodeNetworks second = _hosts.First.Machine.Run(() => new NodeNetworks(options));

        Assert.Contains("another node on this machine", second.Problem, StringComparison.Ordinal);
        Assert.Equal(["bridge", "host"], await DriversAsync(second));
        Assert.Equal(second.Problem, (await second.DescribeAsync()).Engine.Labels[NodeProblems.NetworkLabel]);
        Assert.Equal(["bridge", "host", "overlay"], await DriversAsync(_hosts.First.Networks));
        Assert.Null(await second.CreateNamespaceAsync(TaskObject(1)));
        var error = await Assert.ThrowsAsync<TaskControllerException>(() => second.CreateNamespaceAsync(TaskObject(1, BackNetwork())));
        Assert.StartsWith("this node cannot connect tasks to network back: another node", error.Message, StringComparison.Ordinal);
        directory.Delete(recursive: true);
    }

    [Fact]
    public async Task Description_ContainsTheAddressForTraffic_AlsoOnANewManager()
    {
        await _hosts.First.StartAsync();

        // A manager's agent connects to its own machine.
        await _hosts.First.Networks.ConfigureAsync(
            new Api.Objects.Node
            {
                Id = "n1",
                Status = new NodeStatus { Addr = "127.0.0.1" },
            }
        );

        NodeDescription description = await _hosts.First.Networks.DescribeAsync();
        Assert.Equal($"{_hosts.First.Address}", description.Engine.Labels[ReportedAddress.DataPathLabel]);
    }

    // A re-created link has a different index.
    private static int GetLinkIndex(NetworkNamespace ns, string name)
    {
        using LinkClient links = ns.Run(static () => new LinkClient());
        return links.FindLink(name)!.Index;
    }

    private static async Task<IEnumerable<string>> DriversAsync(NodeNetworks networks) =>
        (await networks.DescribeAsync())
            .Engine.Plugins.Where(static p => p.Type == "Network")
            .Select(static p => p.Name)
            .Order(StringComparer.Ordinal);

    // The cluster's three keys after some rotations. Each rotation replaces the oldest key.
    private static EncryptionKey[] Keys(ulong oldest) =>
        [
            .. ((ulong[])[oldest, oldest + 1, oldest + 2]).Select(static time => new EncryptionKey
            {
                Subsystem = NetworkObjects.IpsecKeySubsystem,
                LamportTime = time,
                Key = ByteString.CopyFrom([.. Enumerable.Repeat((byte)time, 16)]),
            }),
        ];

    private async Task StartNodesAsync(params (string Name, string Value)[] options)
    {
        await _hosts.First.StartAsync();
        await _hosts.Second.StartAsync();

        // Each node has its own balancer addresses.
        NetworkChange[] second = All();
        (second[0].Network.BalancerAddresses[0], second[1].Network.BalancerAddresses[0]) = ("10.0.1.202/24", "10.0.0.202/24");
        await _hosts.First.Manager.SendAsync(All());
        await _hosts.Second.Manager.SendAsync(second);

        NetworkChange[] All() =>
            [
                BackNetwork(options),
                IngressNetwork(),
                NodeItem(1),
                NodeItem(2),
                WebService(),
                Web(1, 1, TaskState.Starting),
                Web(2, 2, TaskState.Starting),
            ];
    }

    // Starts a task that responds with its name.
    private async Task<NetworkNamespace> StartTaskAsync(TestHost host, int number)
    {
        TaskNamespace? created = await host.Networks.CreateNamespaceAsync(TaskObject(number, IngressNetwork(), BackNetwork()));
        Assert.Equal("nameserver 127.0.0.11", (await File.ReadAllLinesAsync(created!.ResolvConf))[0]);
        NetworkNamespace ns = NetworkNamespace.Open(created.Path);
        _servers.Add(ns);
        Serve($"web{number}", ns);
        return ns;
    }

    private void Serve(string name, NetworkNamespace ns) => _servers.Insert(0, new TaskServer(name, ns));
}
