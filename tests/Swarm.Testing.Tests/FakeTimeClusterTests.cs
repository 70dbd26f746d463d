// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Testing.Tests;

/// <summary>Tests in-process clusters with a fake clock.</summary>
public sealed class FakeTimeClusterTests
{
    private readonly FakeTimeProvider _time = new(new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero));

    [Fact]
    public async Task ThreeLines_WithFakeTime_MakeAClusterThatRunsAService()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions { Time = new FakeTimeProvider() });
        await cluster.Client.Services.CreateAsync(TestWorkload.Service("web", replicas: 30));
        await cluster.ConvergeAsync();

        Assert.Equal(30, cluster.Workload.Running.Count);
        Assert.Equal(["node-1", "node-2", "node-3"], cluster.Workload.Running.Select(t => t.Node).Distinct().Order());
    }

    [Fact]
    public async Task ConvergeAsync_TaskThatWaitsAnHourForItsRestart_LetsTheHourPass()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions { Time = _time });
        await cluster.Client.Services.CreateAsync(
            TestWorkload.Service("web", 3, s =>
                s.Task.Restart = new RestartPolicy
                {
                    Condition = RestartPolicy.Types.RestartCondition.Any,
                    Delay = Google.Protobuf.WellKnownTypes.Duration.FromTimeSpan(TimeSpan.FromHours(1)),
                }
            )
        );
        await cluster.ConvergeAsync();
        DateTimeOffset failed = _time.GetUtcNow();
        Assert.True(cluster.Workload.Fail(cluster.Workload.Running[0].TaskId));

        await cluster.AdvanceAsync(TimeSpan.FromMinutes(59.1));
        Assert.Equal(failed + TimeSpan.FromMinutes(59.1), _time.GetUtcNow());
        Assert.Equal(2, cluster.Workload.Running.Count);
        await cluster.ConvergeAsync();

        Assert.InRange(_time.GetUtcNow() - failed, TimeSpan.FromHours(1), TimeSpan.FromHours(1) + TimeSpan.FromSeconds(2));
    }

    [Fact]
    public async Task UntilAsync_WhatNeverHolds_EndsByTheFakeClock()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions { Time = _time });
        DateTimeOffset start = _time.GetUtcNow();

        TimeoutException e = await Assert.ThrowsAsync<TimeoutException>(() =>
            cluster.WaitUntilAsync("pigs fly", _ => false, TimeSpan.FromMinutes(1))
        );

        Assert.StartsWith("Condition not met within 00:01:00: pigs fly", e.Message, StringComparison.Ordinal);
        Assert.Equal(TimeSpan.FromMinutes(1), _time.GetUtcNow() - start);
    }

    [Fact]
    public async Task ConvergeAsync_ServiceWithoutASuitableNode_SaysWhy()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions { Time = _time });
        await cluster.Client.Services.CreateAsync(
            TestWorkload.Service("web", 2, s => s.Task.Placement = new Placement { Constraints = { "node.labels.disk==ssd" } })
        );

        TimeoutException e = await Assert.ThrowsAsync<TimeoutException>(() => cluster.ConvergeAsync(TimeSpan.FromMinutes(1)));

        Assert.Contains("service web has 0 of 2 tasks running (web.1: no suitable node", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AdvanceAsync_ClockThatMovesByItself_IsRejected()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions { Workers = 0 });

        await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.AdvanceAsync(TimeSpan.FromSeconds(1)));
    }

    [Fact]
    public async Task SilentNode_IsDownAfterItsHeartbeatsRanOut_AndItsTasksAreReplaced()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions { Time = _time });
        await cluster.Client.Services.CreateAsync(TestWorkload.Service("web", 6));
        await cluster.ConvergeAsync();
        TestClusterNode silent = cluster.Nodes[1];
        string[] lost = [.. cluster.State.TasksByNode(silent.Id).Select(t => t.Id)];
        Assert.Equal(2, lost.Length);

        // 15 minutes with heartbeats must not change anything.
        await cluster.AdvanceAsync(TimeSpan.FromMinutes(15));

        Assert.All(cluster.State.All<Node>(), n => Assert.Equal(NodeStatus.Types.State.Ready, n.Status.State));
        Assert.Equal(lost, cluster.State.TasksByNode(silent.Id).Select(t => t.Id));

        cluster.Isolate(silent);
        TimeSpan took = await WaitUntilAsync(cluster, TimeSpan.FromMinutes(1), s =>
            s.Get<Node>(silent.Id)!.Status.State == NodeStatus.Types.State.Down
        );

        // The timeout is three 5 s heartbeat periods after the last heartbeat, with 10% jitter on each period.
        Assert.InRange(took, TimeSpan.FromSeconds(8), TimeSpan.FromSeconds(17));
        await WaitUntilAsync(cluster, TimeSpan.FromMinutes(1), s => Elsewhere(s, silent.Id).Length == 6);
        Assert.Equal([1UL, 2, 3, 4, 5, 6], Elsewhere(cluster.State, silent.Id).Select(t => t.Slot).Order().ToArray());
        Assert.DoesNotContain(Elsewhere(cluster.State, silent.Id), t => lost.Contains(t.Id));

        cluster.Heal();
        await WaitUntilAsync(cluster, TimeSpan.FromMinutes(5), s =>
            s.Get<Node>(silent.Id)!.Status.State == NodeStatus.Types.State.Ready
            && ClusterInvariants.FindDifference(s, cluster.Workload) is null
        );
        Assert.DoesNotContain(cluster.Workload.Running, t => lost.Contains(t.TaskId));
        Assert.Equal(6, cluster.Workload.Running.Count);
    }

    [Fact]
    public async Task StoppingNode_HandsItsTasksOver_WithoutWaitingForItsHeartbeats_AndTakesNoneMeanwhile()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions { Time = _time });
        await cluster.Client.Services.CreateAsync(TestWorkload.Service("web", 6));
        await cluster.ConvergeAsync();
        TestClusterNode leaving = cluster.Nodes[1];
        string id = leaving.Id;
        string[] before = [.. cluster.State.All<ClusterTask>().Where(t => t.NodeId == id).Select(t => t.Id)];
        Assert.Equal(2, before.Length);
        var states = new List<string>();
        using Store.FeedReader feed = cluster.Writer.Feed.Subscribe(capacity: 10_000);
        Assert.True(feed.TryRead(out _)); // The initial state.

        DateTimeOffset start = _time.GetUtcNow();
        await cluster.StopAsync(leaving);
        await WaitUntilAsync(cluster, TimeSpan.FromSeconds(12), s =>
            Elsewhere(s, id).Length == 6 && s.Get<Node>(id)!.Status.State == NodeStatus.Types.State.Down
        );

        // The manager did not wait for the 15 s heartbeat timeout.
        Assert.InRange(_time.GetUtcNow() - start, TimeSpan.Zero, TimeSpan.FromSeconds(12));
        Assert.Equal(StatusReason.NodeStopping, cluster.State.Get<Node>(id)!.Status.GetReason());
        Assert.Equal(NodeSpec.Types.Availability.Active, cluster.State.Get<Node>(id)!.Spec.Availability);
        while (feed.TryRead(out Store.FeedItem? item))
        {
            Assert.False(item.IsReset);
            states.AddRange(
                item.Changes.Select(c => c.New)
                    .OfType<Node>()
                    .Where(n => n.Id == id)
                    .Select(n => $"{n.Status.State} {StatusText.WithoutTags(n.Status.Message)}")
            );
            Assert.DoesNotContain(item.Changes.Select(c => c.New).OfType<ClusterTask>(), t => t.NodeId == id && !before.Contains(t.Id));
        }

        Assert.Equal(["Disconnected the host is stopping", "Down the host is stopping"], states);

        await cluster.StartAsync(leaving);
        await WaitUntilAsync(cluster, TimeSpan.FromSeconds(30), s =>
            s.Get<Node>(id)!.Status is { State: NodeStatus.Types.State.Ready, Message: "" }
        );
        await cluster.Client.Services.CreateAsync(TestWorkload.Service("more", 6));
        await WaitUntilAsync(cluster, TimeSpan.FromMinutes(1), s =>
            s.All<ClusterTask>().Any(t => t.NodeId == id && t.Status.State == TaskState.Running)
        );
    }

    private static ClusterTask[] Elsewhere(Store.StoreView state, string not) =>
        [
            .. state
                .All<ClusterTask>()
                .Where(t => t.NodeId != not && t.DesiredState == TaskState.Running && t.Status.State == TaskState.Running),
        ];

    private async Task<TimeSpan> WaitUntilAsync(TestCluster cluster, TimeSpan limit, Func<Store.StoreView, bool> condition)
    {
        DateTimeOffset start = _time.GetUtcNow();
        await cluster.WaitUntilAsync("the condition of the test", condition, limit);
        return _time.GetUtcNow() - start;
    }
}
