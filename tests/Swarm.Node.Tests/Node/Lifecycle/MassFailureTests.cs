// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api.Objects;
using static Swarm.Api.NodeStatus.Types;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>Complete nodes in virtual time: one or three managers, and enough workers to count as a mass failure.</summary>
public sealed class MassFailureTests
{
    private const int Workers = 14;

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(1)]
    [InlineData(3)]
    public void WorkersLosePower_TheLeaderIsDegradedWhileItHoldsThem_ThenAllAreDown(int managers)
    {
        using SimulatedManagers cluster = Start(managers);
        SimulatedNode leader = cluster.FindLeader()!;

        foreach (SimulatedNode worker in cluster.Machines.Skip(managers))
        {
            cluster.Kill(worker, silently: true);
        }

        cluster.RunFor(TimeSpan.FromSeconds(30));
        Assert.Equal((HealthStatus.Degraded, 0), (leader.Health.Status, CountDown(cluster)));

        cluster.RunFor(TimeSpan.FromSeconds(30));
        Assert.Equal((HealthStatus.Healthy, Workers), (leader.Health.Status, CountDown(cluster)));
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(1, 20)]
    [InlineData(1, 300)]
    [InlineData(3, 20)]
    [InlineData(3, 300)]
    public void ManagersStall_AllWorkersReturn_AndNoneIsLost(int managers, int seconds)
    {
        using SimulatedManagers cluster = Start(managers);

        foreach (SimulatedNode manager in cluster.Machines.Take(managers))
        {
            manager.Host.Pause(TimeSpan.FromSeconds(seconds));
        }

        cluster.RunFor(TimeSpan.FromSeconds(12));
        Assert.All(cluster.Machines.Skip(managers), static worker => Assert.Equal(HealthStatus.Unhealthy, worker.Health.Status));

        cluster.RunFor(TimeSpan.FromSeconds(seconds + 50));
        Assert.All(cluster.Machines, static node => Assert.Equal(HealthStatus.Healthy, node.Health.Status));
        Assert.Equal(0, cluster.Machines.Take(managers).Sum(static manager => manager.Node.Manager!.LostNodes));
    }

    private static SimulatedManagers Start(int managers)
    {
        var cluster = new SimulatedManagers(seed: 1, nodes: managers + Workers);
        cluster.Start();
        cluster.Promote(cluster.Machines.Take(managers));

        // So far, all nodes have used the first manager.
        foreach (SimulatedNode worker in cluster.Machines.Skip(managers))
        {
            cluster.Restart(worker, isNoticed: true);
        }

        cluster.Settle(TimeSpan.FromSeconds(20));
        return cluster;
    }

    private static int CountDown(SimulatedManagers cluster) =>
        cluster.FindLeader()!.Node.Manager!.Writer.Committed.All<Node>().Count(static node => node.Status.State == State.Down);
}
