// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>Tests streams from clients to a task on the last host. Hosts 0 to 2 are managers.</summary>
public sealed class TaskStreamTests : IDisposable
{
    private static readonly byte[] Megabyte = [.. Enumerable.Range(0, 1 << 20).Select(static i => (byte)(i % 251))];

    private readonly ClaimWorld _world = new() { Application = static _ => { } };
    private readonly EchoExecutor _executor = new();
    private string _task = "";

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Tunnels_WithoutALeader_StayOpenAndCanBeOpened()
    {
        Start(hosts: 4);
        TaskConnection[] tunnels = [Connect(0), Connect(1), Connect(2)];

        _world.Leader.Node.Manager!.Consensus.StepDown();
        _world.RunFor(10);
        Assert.All(tunnels, (tunnel, host) => AssertEchoes(host, tunnel));

        // Without a quorum there are no sessions, so the node has to find the last manager on its own.
        _world.Kill(_world.Machines[0]);
        _world.Kill(_world.Machines[1], silently: true);
        _world.RunFor(45);
        TaskConnection leaderless = Connect(2);
        _world.RunFor(100);
        AssertEchoes(2, leaderless);
    }

    [Fact]
    public void Tunnel_ToANodeThatWasPromoted_DependsOnNoOtherManager()
    {
        Start(hosts: 4);
        SwarmNode promoted = _world.Machines[3].Node;
        _world.Call(0, c => c.Node.Client.Nodes.UpdateAsync(promoted.NodeId, static spec => spec.DesiredRole = NodeRole.Manager));
        _world.Until(() => promoted.Manager is not null);
        _world.RunFor(5);
        TaskConnection tunnel = Connect(3);

        foreach (SimulatedMachine earlier in _world.Machines.Take(3))
        {
            _world.Kill(earlier);
        }

        _world.RunFor(5);
        AssertEchoes(3, tunnel);
    }

    [Fact]
    public void Node_IsPartitioned_BreaksOpenAndNewStreamsInBoundedTime()
    {
        Start(hosts: 4);
        TaskConnection tunnel = Connect(0);
        Task<int> read = _world.Begin(0, async _ => await tunnel.ReadAsync(new byte[1]));

        _world.Isolate(_world.Machines[3]);
        Task<TaskConnection> next = _world.Begin(1, c => c.Node.Client.Tasks.ConnectAsync(_task, 80));

        _world.RunFor(10);
        Assert.Equal(SwarmErrorCode.Unavailable, Assert.IsType<SwarmException>(next.Exception?.InnerException).Code);
        _world.RunFor(21);
        Assert.IsType<IOException>(read.Exception?.InnerException);
        _world.Until(() => _executor.OpenConnections == 0);
    }

    [Fact]
    public void Open_FirstManagerIsDown_UsesTheNext()
    {
        Start(hosts: 2);
        SimulatedMachine host = _world.Machines[0];
        IRpcConnector connector = _world
            .AddExternalHost("laptop", host.Host.Create("laptop"))
            .CreateConnector(RpcTrust.Mutual(host.Node.Credentials));
        var cluster = new ClusterConnection(connector, () => ["192.0.2.1:2377", host.Endpoint]);
        var client = new SwarmClient(cluster.Invoker, host.Host.Time);

        AssertEchoes(0, _world.Call(0, _ => client.Tasks.ConnectAsync(_task, 80)));
    }

    // kubernetes/kubectl#1620
    [Fact]
    public void Tunnel_ReaderStalls_HoldsUpOnlyItsOwnWriter()
    {
        Start(hosts: 1);
        TaskConnection stalled = Connect(0);
        Task<bool> write = _world.Begin(0, async _ =>
        {
            await stalled.WriteAsync(Megabyte);
            await stalled.CompleteWritesAsync();
            return true;
        });

        _world.RunFor(120);
        Assert.False(write.IsCompleted);
        Assert.InRange(_executor.ReceivedBytes, 1, 512 * 1024);
        AssertEchoes(0, Connect(0));

        var echoed = new MemoryStream();
        _world.Call(0, _ => stalled.CopyToAsync(echoed));
        Assert.True(Megabyte.AsSpan().SequenceEqual(echoed.ToArray()));
    }

    // kubernetes-sigs/sig-windows-tools#5
    [Fact]
    public void Tunnel_DisposedRightAfterAWrite_DeliversItAndCloses()
    {
        Start(hosts: 1);

        _world.Call(0, async c =>
        {
            using TaskConnection tunnel = await c.Node.Client.Tasks.ConnectAsync(_task, 80);
            await tunnel.WriteAsync(Megabyte.AsMemory(0, 400_000));
        });

        _world.RunFor(1);
        Assert.Equal((400_000L, 0), (_executor.ReceivedBytes, _executor.OpenConnections));
    }

    [Fact]
    [Slow]
    public void Tunnels_AtTheLimit_DoNotStarveOtherCalls()
    {
        Start(hosts: 1);
        for (int i = 0; i < 2048; i++)
        {
            Connect(0);
        }

        Assert.Equal(SwarmErrorCode.ResourceExhausted, Assert.Throws<SwarmException>(() => Connect(0)).Code);
        Upload("file", Megabyte.Length);
        Assert.Single(_world.Call(0, static c => c.Node.Client.Tasks.ListAsync()));
    }

    [Fact]
    public void Files_RoundTrip_AreExactAndValidated()
    {
        Start(hosts: 1);
        Upload("skipped", Megabyte.Length);
        Upload("read", Megabyte.Length);
        var content = new MemoryStream();

        _world.Call(0, async c =>
        {
            await foreach (TaskFile file in c.Node.Client.Tasks.ReadFilesAsync(_task, "/"))
            {
                await (file.Path == "read" ? file.Content.CopyToAsync(content) : Task.CompletedTask);
            }
        });

        Assert.True(Megabyte.AsSpan().SequenceEqual(content.ToArray()));
        Assert.Equal(UnixFileMode.UserRead, _executor.Files[0].Mode);
        foreach ((string path, int length) in new[] { ("a/../b", Megabyte.Length), ("short", Megabyte.Length + 1), ("long", 1) })
        {
            Assert.Equal(SwarmErrorCode.InvalidArgument, Assert.Throws<SwarmException>(() => Upload(path, length)).Code);
        }
    }

    private void Start(int hosts)
    {
        _world.Application = static node => node.AddBroadcast();
        _world.Start(hosts - 1);
        _world.Application = node => node.UseExecutor(_ => _executor);
        _world.Start(hosts);
        _world.Call(0, static c => c.Node.Client.Services.CreateAsync(ServiceBuilder.Replicated("echo").Process("/bin/echo")));
        _world.Until(() => _world.State.All<ClusterTask>().Any(static task => task.Status.State == TaskState.Running));
        _task = _world.State.All<ClusterTask>().Single().Id;
    }

    private TaskConnection Connect(int host) => _world.Call(host, c => c.Node.Client.Tasks.ConnectAsync(_task, 80));

    private void Upload(string path, int length)
    {
        const UnixFileMode Mode = UnixFileMode.SetUser | UnixFileMode.SetGroup | UnixFileMode.UserRead;
        var file = new TaskFile(path)
        {
            Content = new MemoryStream(Megabyte),
            Length = length,
            Mode = Mode,
        };
        _world.Call(0, c => c.Node.Client.Tasks.WriteFilesAsync(_task, [file]));
    }

    private void AssertEchoes(int host, TaskConnection tunnel) => _world.Call(host, async _ =>
        {
            await tunnel.WriteAsync(Megabyte.AsMemory(0, 5));
            Assert.Equal(5, await tunnel.ReadAsync(new byte[10]));
        });
}
