// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Testing.Tests;

/// <summary>Tests multi-manager clusters whose managers are killed, stopped and restarted.</summary>
public sealed class TestClusterManagersTests
{
    [Fact]
    public async Task KillAsync_Leader_AnotherManagerLeadsAndReplacesItsTasks()
    {
        await using TestCluster cluster = await StartAsync(managers: 3, workers: 2);
        await cluster.Client.Services.CreateAsync(TestWorkload.Service("web", replicas: 10));
        await cluster.ConvergeAsync();
        TestClusterNode killed = cluster.Leader;
        Assert.Equal(2, cluster.Workload.Running.Count(t => t.Node == killed.Name));

        await cluster.KillAsync(killed);
        Assert.DoesNotContain(cluster.Workload.Running, t => t.Node == killed.Name);
        await cluster.ConvergeAsync();

        Assert.NotEqual(killed, cluster.Leader);
        Assert.Equal(10, cluster.Workload.Running.Count);
        Assert.DoesNotContain(cluster.Workload.Running, t => t.Node == killed.Name);
        Assert.Equal(NodeStatus.Types.State.Down, cluster.State.Get<Node>(killed.Id)!.Status.State);
        Assert.Equal(0, cluster.Workload.StartedTwice);
    }

    [Fact]
    public async Task Isolate_Leader_ItsTasksAreReplacedAndEndAfterHeal()
    {
        await using TestCluster cluster = await StartAsync(managers: 3, workers: 0);
        await cluster.Client.Services.CreateAsync(TestWorkload.Service("web", replicas: 3));
        await cluster.ConvergeAsync();
        TestClusterNode isolated = cluster.Leader;

        cluster.Isolate(isolated);
        await cluster.ConvergeAsync();
        Assert.Equal(3, cluster.Workload.Running.Count(t => t.Node != isolated.Name));
        Assert.Equal(1, cluster.Workload.Running.Count(t => t.Node == isolated.Name));

        cluster.Heal();
        await cluster.WaitUntilAsync("the node is READY", s => s.Get<Node>(isolated.Id)!.Status.State == NodeStatus.Types.State.Ready);
        await cluster.ConvergeAsync();
        Assert.Equal(3, cluster.Workload.Running.Count);
    }

    [Fact]
    public async Task StartAsync_KilledNode_KeepsItsIdentityAndGetsNewTasksOnly()
    {
        await using TestCluster cluster = await StartAsync(managers: 3, workers: 1);
        await cluster.Client.Services.CreateAsync(TestWorkload.Service("everywhere", null));
        await cluster.ConvergeAsync();
        TestClusterNode killed = cluster.Leader;
        string id = killed.Id;

        await cluster.KillAsync(killed);
        await cluster.WaitUntilAsync("the node is DOWN", s => s.Get<Node>(id)!.Status.State == NodeStatus.Types.State.Down);
        await cluster.StartAsync(killed);
        await cluster.WaitUntilAsync("the node is READY", s => s.Get<Node>(id)!.Status.State == NodeStatus.Types.State.Ready);
        await cluster.ConvergeAsync();

        Assert.Equal(id, killed.Id);
        Assert.Equal(["node-1", "node-2", "node-3", "node-4"], cluster.Workload.Running.Select(t => t.Node).Order());
        Assert.Equal(3, cluster.Leader.Node!.Manager!.ManagerStatuses.Members.Count);
        Assert.Equal(0, cluster.Workload.StartedTwice);
    }

    [Fact]
    public async Task Leader_MajorityIsLost_ThrowsUntilAManagerIsBack()
    {
        await using TestCluster cluster = await StartAsync(managers: 3, workers: 0);
        await cluster.Client.Services.CreateAsync(TestWorkload.Service("web", 3));
        await cluster.ConvergeAsync();
        TestClusterNode first = cluster.Leader;
        TestClusterNode second = cluster.Nodes.First(n => n != first);

        await cluster.KillAsync(second);
        await cluster.KillAsync(first);

        Assert.Throws<InvalidOperationException>(() => cluster.Leader);
        await Assert.ThrowsAsync<TimeoutException>(() => cluster.ConvergeAsync(TimeSpan.FromSeconds(30)));

        await cluster.StartAsync(first);
        await cluster.StartAsync(second);
        await cluster.ConvergeAsync();
        Assert.Equal(3, cluster.Workload.Running.Count);
    }

    [Fact]
    public async Task StopAsync_Leader_HandsTheClusterOver()
    {
        await using TestCluster cluster = await StartAsync(managers: 3, workers: 0);
        await cluster.Client.Services.CreateAsync(TestWorkload.Service("web", 4));
        await cluster.ConvergeAsync();
        TestClusterNode stopped = cluster.Leader;

        await cluster.StopAsync(stopped);
        await cluster.ConvergeAsync();

        Assert.NotEqual(stopped, cluster.Leader);
        Assert.Equal(4, cluster.Workload.Running.Count);
        await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.StopAsync(stopped));
        await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.StartAsync(cluster.Leader));
    }

    [Fact]
    public async Task Promote_Worker_CanLeadAfterTheOthersEnded()
    {
        await using TestCluster cluster = await StartAsync(managers: 2, workers: 1);
        TestClusterNode worker = cluster.Nodes[2];
        await cluster.Client.Nodes.UpdateAsync(worker.Id, s => s.DesiredRole = NodeRole.Manager);
        await cluster.WaitUntilAsync("three managers", _ =>
            cluster.Leader.Node!.Manager!.ManagerStatuses.Members.Count == 3 && worker.Node!.Manager is not null
        );

        await cluster.KillAsync(cluster.Nodes.First(n => n != worker));
        await cluster.ConvergeAsync();
        Assert.Contains(cluster.Leader, cluster.Nodes.Skip(1));
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, -1)]
    public Task StartAsync_ImpossibleNumbers_AreRejected(int managers, int workers) =>
        Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => TestCluster.StartAsync(managers, workers));

    private static Task<TestCluster> StartAsync(int managers, int workers) =>
        TestCluster.StartAsync(
            new TestClusterOptions
            {
                Managers = managers,
                Workers = workers,
                Time = new FakeTimeProvider(),
            }
        );
}
