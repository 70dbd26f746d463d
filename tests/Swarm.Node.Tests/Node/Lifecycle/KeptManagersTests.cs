// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>Runs full nodes with <see cref="NodeClusterOptions.Managers"/> in simulated time. No operator changes any roles.</summary>
public sealed class KeptManagersTests
{
    [Fact]
    public void ThreeNodes_BecomeManagers_AndSurviveTheCrashOfEachOfThem()
    {
        using SimulatedManagers cluster = Start(nodes: 3);

        foreach (SimulatedNode node in cluster.Machines)
        {
            cluster.Kill(node, silently: true);
            cluster.Write($"without-{node.Name}");
            cluster.RunUntil(() =>
                cluster.FindLeader()?.Node.Manager!.Writer.Committed.GetByName<Config>($"without-{node.Name}") is not null
            );
            cluster.Settle(TimeSpan.Zero);
        }

        Assert.Equal(2, Count(cluster, ") to manager: the cluster has"));
        Assert.Equal(0, Count(cluster, ") to worker:"));
    }

    [Fact]
    public void FourthNode_ReplacesALostLeader_ButNotALeaderThatRestarts()
    {
        using SimulatedManagers cluster = Start(nodes: 4);
        SimulatedNode spare = cluster.Machines.Single(static n => n.Role == NodeRole.Worker);

        cluster.Kill(cluster.FindLeader()!);
        cluster.RunFor(TimeSpan.FromMinutes(1));
        cluster.Settle(TimeSpan.Zero);
        Assert.Equal(2, Count(cluster, ") to manager:"));

        SimulatedNode lost = cluster.FindLeader()!;
        cluster.Kill(lost);
        TimeSpan time = cluster.RunUntil(() => spare.Node.Manager is not null);
        Assert.InRange(time, TimeSpan.FromMinutes(5), TimeSpan.FromMinutes(6));

        // The old manager returns with its log and its manager certificate.
        lost.Role = NodeRole.Worker;
        spare.Role = NodeRole.Manager;
        cluster.Settle(TimeSpan.FromSeconds(10));
        Assert.Equal(1, Count(cluster, ") to worker:"));
        Assert.Contains($"({lost.Name}) to worker: it has been unreachable for at least 5m", cluster.History, StringComparison.Ordinal);
    }

    [Fact]
    public void MachineWithoutItsDirectory_JoinsAsAWorker_AndReplacesItsFormerNode()
    {
        using SimulatedManagers cluster = Start(nodes: 3);
        cluster.Write("before");
        cluster.Settle(TimeSpan.Zero);
        SimulatedNode node = cluster.FindLeader()!;
        string former = node.Id;

        cluster.JoinAsWorkerAfterLoss(node);
        TimeSpan time = cluster.RunUntil(() =>
            node.Command.IsCompleted && node.Node.Manager?.Writer.Committed is { } state && state.Get<Node>(former) is null
        );

        Assert.InRange(time, TimeSpan.Zero, TimeSpan.FromMinutes(1));
        node.Role = NodeRole.Manager;
        cluster.Settle(TimeSpan.Zero);
        Assert.True(cluster.FindLeader()!.Node.Manager!.IsBlacklisted(former));
        Assert.Equal(1, Count(cluster, $"was removed: its machine has rejoined as node {node.Id}"));
    }

    [Fact]
    public void NodeWithoutTheOption_IsNotPromoted_SoTwoNodesHaveOneManager()
    {
        using var cluster = new SimulatedManagers(seed: 1, nodes: 3, keepsLogs: true);
        cluster.Machines[0].Managers = cluster.Machines[1].Managers = 3;

        cluster.Start();
        cluster.Settle(TimeSpan.FromSeconds(30));

        Assert.Equal(0, Count(cluster, ") to manager:"));
        Assert.Equal(1, Count(cluster, "enough nodes for 1 of 3 managers"));
    }

    // From here on, Settle expects the roles that the leader chose.
    private static SimulatedManagers Start(int nodes)
    {
        var cluster = new SimulatedManagers(seed: 1, nodes, keepsLogs: true);
        foreach (SimulatedNode node in cluster.Machines)
        {
            node.Managers = 3;
        }

        cluster.CreateCluster();
        TimeSpan time = cluster.RunUntil(() =>
            cluster.Machines.All(static n => n.Command.IsCompleted) && cluster.Machines.Count(static n => n.Node.Manager is not null) == 3
        );
        Assert.InRange(time, TimeSpan.Zero, TimeSpan.FromSeconds(10));
        foreach (SimulatedNode node in cluster.Machines)
        {
            node.Role = node.Node.Manager is null ? NodeRole.Worker : NodeRole.Manager;
        }

        cluster.Settle(TimeSpan.Zero);
        return cluster;
    }

    private static int Count(SimulatedManagers cluster, string text) => cluster.History.Split(text).Length - 1;
}
