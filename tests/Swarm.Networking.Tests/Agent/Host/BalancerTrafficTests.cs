// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Swarm.Networking;
using Swarm.Runtime.Internal;
using Swarm.Tests.Overlays;
using static Swarm.Agent.Networking.Tests.Mapping.Cluster;
using TaskState = Swarm.Api.Ext.NetworkTask.Types.State;

namespace Swarm.Agent.Networking.Tests.Host;

/// <summary>Tests what a node reports about the clients of a scale-to-zero service, on the real kernel. Requires root.</summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class BalancerTrafficTests : IAsyncDisposable
{
    private readonly TestHosts _hosts = new();

    private TestHost Node => _hosts.First;

    public ValueTask DisposeAsync() => _hosts.DisposeAsync();

    [Fact]
    public async Task Client_OfAServiceWithoutReadyTasks_IsReportedAtOnce_AlsoAfterARestartAndWhileTheServiceIsClosed()
    {
        await Node.StartAsync();
        await Node.Manager.SendAsync(
            BackNetwork(),
            IngressNetwork(),
            NodeItem(1),
            WebService(static s => s.ScalesToZero = true),
            Web(1, 1, TaskState.Starting)
        );
        TaskNamespace? created = await Node.Networks.CreateNamespaceAsync(TaskObject(1, IngressNetwork(), BackNetwork()));
        using NetworkNamespace task = NetworkNamespace.Open(created!.Path);
        using var server = new TaskServer("web1", task);
        Assert.Equal([IPAddress.Parse("10.0.1.2")], await TaskDnsClient.ResolveAsync(task, "web"));

        // After the restart, the node only has its saved content.
        await Node.RestartAsync();
        await Node.StartAsync("task1");
        Assert.Equal(new ServiceTraffic(), await MeasureAsync());
        using Socket first = Open();
        Task<(string Task, string Client)> request = await WaitAsync(first);
        Assert.Equal(new ServiceTraffic { WasUsed = true, IsClientWaiting = true }, await MeasureAsync());

        // The client is still waiting, between two of its packets.
        Assert.True((await MeasureAsync()).WasUsed);
        await Node.Manager.SendAsync(
            BackNetwork(),
            IngressNetwork(),
            NodeItem(1),
            WebService(static s => s.ScalesToZero = true),
            Web(1, 1)
        );
        Assert.Equal("web1", (await request).Task);

        Assert.Equal(1UL, (await MeasureAsync(isClosed: true)).OpenConnections);
        using Socket second = Open();
        request = await WaitAsync(second);
        Assert.True((await MeasureAsync()).IsClientWaiting);
        Assert.Equal("web1", (await request).Task);
        Assert.Equal(2UL, (await MeasureAsync()).OpenConnections);
    }

    [Fact]
    public async Task Client_IsReported_AlsoIfTheCountFails()
    {
        await Node.StartAsync();
        await Node.Manager.SendAsync(BackNetwork(), IngressNetwork(), NodeItem(1), WebService(static s => s.ScalesToZero = true));
        using Socket socket = Open();
        _ = await WaitAsync(socket);

        UncountedClientsException error = await Assert.ThrowsAsync<UncountedClientsException>(() =>
            Node.Networks.MeasureTrafficAsync([new ScaledService { ServiceId = "svcweb" }], new CancellationToken(canceled: true))
        );

        Assert.Equal(["svcweb"], error.Waiting);
    }

    private Socket Open() =>
        _hosts.Second.Machine.Run(static () => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));

    // Starts a request, and returns it once the node has noticed that it is waiting.
    private async Task<Task<(string Task, string Client)>> WaitAsync(Socket socket)
    {
        var noticed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Node.Networks.WatchClients(() => noticed.TrySetResult());
        Task<(string Task, string Client)> request = OverlayHosts.AskAsync(socket, new IPEndPoint(Node.Address, 30000));
        await noticed.Task.WaitAsync(TestLimits.Hang);
        return request;
    }

    private async Task<ServiceTraffic> MeasureAsync(bool isClosed = false) =>
        (
            await Node.Networks.MeasureTrafficAsync(
                [
                    new ScaledService
                    {
                        ServiceId = "svcweb",
                        CountsConnections = true,
                        ScalesToZero = true,
                        IsClosed = isClosed,
                    },
                ],
                CancellationToken.None
            )
        )["svcweb"];
}
