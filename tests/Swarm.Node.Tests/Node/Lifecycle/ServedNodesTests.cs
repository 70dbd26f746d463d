// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using static Swarm.Api.NodeStatus.Types;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>Each of three managers serves its own nodes.</summary>
public sealed class ServedNodesTests
{
    private const string Opened = " opened with manager ";

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(1UL, true)]
    [InlineData(2UL, false)]
    public void LeaderLosesItsPower_NodesOfTheOtherManagersKeepTheirSessions(ulong seed, bool isNoticed)
    {
        using SimulatedManagers cluster = Start(seed);
        SimulatedNode leader = cluster.FindLeader()!;
        SimulatedNode[] others = [.. cluster.Machines.Where(n => n != leader && ManagerOf(cluster, n) != leader)];
        int[] sessions = [.. others.Select(n => SessionsOf(cluster, n).Length)];
        ulong[] versions = [.. others.Select(n => Stored(cluster, n).Meta.Version.Index)];

        cluster.Kill(leader, silently: !isNoticed);
        cluster.RunFor(TimeSpan.FromMinutes(1));

        Assert.NotEmpty(others);
        Assert.Equal(sessions, others.Select(n => SessionsOf(cluster, n).Length));
        Assert.Equal(versions, others.Select(n => Stored(cluster, n).Meta.Version.Index));
        Assert.All(cluster.Machines, n => Assert.Equal(n == leader ? State.Down : State.Ready, Stored(cluster, n).Status.State));
    }

    [Fact]
    public void FollowerIsCutOffFromTheManagers_ItsWorkersMove_AndNoneIsDown()
    {
        using SimulatedManagers cluster = Start(3);
        (SimulatedNode worker, SimulatedNode follower) = FindWorkerOfAFollower(cluster);

        foreach (SimulatedNode other in cluster.Machines.Take(3).Where(n => n != follower))
        {
            cluster.Cut(follower, other);
        }

        Assert.InRange(cluster.RunUntil(() => ManagerOf(cluster, worker) != follower), TimeSpan.Zero, TimeSpan.FromSeconds(7));
        cluster.RunFor(TimeSpan.FromMinutes(1));
        Assert.Equal(1, cluster.FindLeader()!.Node.Manager!.LostNodes);
        Assert.All(cluster.Machines, n => Assert.Equal(n == follower ? State.Down : State.Ready, Stored(cluster, n).Status.State));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void WorkerOfAFollowerLosesItsPower_IsDownAfterThreePeriods(bool withItsManager)
    {
        using SimulatedManagers cluster = Start(4);
        (SimulatedNode worker, SimulatedNode follower) = FindWorkerOfAFollower(cluster);

        cluster.Kill(worker, silently: true);
        if (withItsManager)
        {
            cluster.Kill(follower, silently: true);
        }

        TimeSpan time = cluster.RunUntil(() => Stored(cluster, worker).Status.State == State.Down);
        Assert.InRange(time, TimeSpan.FromSeconds(8), TimeSpan.FromSeconds(17));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void AllManagersStopOneAfterTheOther_TheLastDoesNotWaitForALeader(bool isLeaderLast)
    {
        using SimulatedManagers cluster = Start(5);
        SimulatedNode leader = cluster.FindLeader()!;

        foreach (SimulatedNode manager in cluster.Machines.Take(3).OrderBy(n => n == leader == isLeaderLast))
        {
            Task stopped = manager.Node.StopAsync();
            TimeSpan took = cluster.RunUntil(() => stopped.IsCompleted);
            Assert.True(
                took <= TimeSpan.FromSeconds(3),
                $"{manager.Name} needed {took}:\n{string.Join('\n', cluster.History.Split('\n').TakeLast(60))}"
            );
        }
    }

    private static SimulatedManagers Start(ulong seed)
    {
        var cluster = new SimulatedManagers(seed, nodes: 10, keepsLogs: true);
        cluster.Start();
        cluster.Promote(cluster.Machines.Take(3));

        // So far, all nodes have used the first manager.
        foreach (SimulatedNode worker in cluster.Machines.Skip(3))
        {
            cluster.Restart(worker, isNoticed: true);
        }

        cluster.Settle(TimeSpan.FromSeconds(20));
        return cluster;
    }

    private static (SimulatedNode Worker, SimulatedNode Follower) FindWorkerOfAFollower(SimulatedManagers cluster) =>
        cluster.Machines.Skip(3).Select(n => (n, Manager: ManagerOf(cluster, n))).First(pair => pair.Manager != cluster.FindLeader());

    private static Node Stored(SimulatedManagers cluster, SimulatedNode node) =>
        cluster.FindLeader()!.Node.Manager!.Writer.Committed.Get<Node>(node.Id)!;

    private static string[] SessionsOf(SimulatedManagers cluster, SimulatedNode node) =>
        [
            .. cluster
                .History.Split('\n')
                .Where(line =>
                    line.Contains($" {node.Name}: ", StringComparison.Ordinal) && line.Contains(Opened, StringComparison.Ordinal)
                ),
        ];

    private static SimulatedNode ManagerOf(SimulatedManagers cluster, SimulatedNode node) =>
        cluster.Machines.FirstOrDefault(m => SessionsOf(cluster, node)[^1].Contains(Opened + m.Endpoint, StringComparison.Ordinal)) ?? node;
}
