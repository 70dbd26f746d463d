// SPDX-License-Identifier: Apache-2.0
using Swarm.Jobs;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>Tests, in simulated time, how quickly a killed node's work fails over, and that other faults cause no failover.</summary>
public sealed class FailoverTests
{
    private static readonly TimeSpan Later = TimeSpan.FromSeconds(20);

    public static TheoryData<ulong> Seeds => [1, 2, 3];

    // The first node is the leader, and the fourth is a worker.
    public static MatrixTheoryData<int, ulong> KilledNodes => new([0, 1, 3], [1, 2, 3]);

    [Theory]
    [Slow(KeepFirstRow = true)]
    [MemberData(nameof(KilledNodes))]
    public void NodeIsKilled_OnlyItsCopiesRunElsewhereAfterOneSecond_AndLeaderOnlyWorkAfterSix(int index, ulong seed)
    {
        using var world = new FailoverWorld(seed, workers: index == 3 ? 1 : 0);
        SimulatedMachine killed = world.Machines[index];
        int copies = world.Workload.Running.Count;
        world.StartLeaderOnlyWork(killed);
        Assert.Equal(index == 0, world.Leader == killed);

        world.Kill(killed);
        double election = world.Until(() => world.Machines.Any(static n => !n.IsOff && n.Node.Manager is { Writer.IsLeading: true }));
        double untilCopies = world.Until(() => world.Workload.Started == copies + 2);
        double untilLease = untilCopies + world.Until(() => world.Terms == 2);
        world.Loop.RunFor(Later);

        // An election usually takes 0.1 s. A split vote adds up to 2 s.
        Assert.InRange(election, 0, 2.5);
        Assert.InRange(untilCopies, 1, 1.5);
        Assert.InRange(untilLease, LeaseTimes.Default.EndAfter.TotalSeconds, 6.2);
        Assert.Equal((copies, copies + 2, 2), (world.Workload.Running.Count, world.Workload.Started, world.Terms));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void FollowerIsKilled_WorkersThatUsedItKeepTheirCopies(ulong seed)
    {
        using var world = new FailoverWorld(seed, workers: 3);

        // All nodes joined through the leader. This makes them pick other managers.
        ResetAllConnections(world);
        world.Loop.RunFor(TimeSpan.FromSeconds(2));
        string? used = world.Machines.Skip(3).Select(static n => n.Node.Status.SessionManager).First(a => a != world.Leader.Endpoint);
        world.Kill(world.Machines.Single(n => n.Endpoint == used));
        world.Loop.RunFor(TimeSpan.FromSeconds(2));
        Assert.Equal(14, world.Workload.Started);
        world.Loop.RunFor(Later);

        Assert.Equal((12, 14), (world.Workload.Running.Count, world.Workload.Started));
    }

    // Pausing the leader also causes a leader change. A node stops its leader-only work if the managers do not respond for 4 s.
    [Theory]
    [InlineData(0, 3, 1UL)]
    [InlineData(0, 3, 2UL)]
    [InlineData(0, 8, 3UL)]
    [InlineData(1, 8, 4UL)]
    public void ManagerIsPaused_NothingIsReplaced(int index, int seconds, ulong seed)
    {
        using var world = new FailoverWorld(seed);
        SimulatedMachine paused = world.Machines[index];
        world.StartLeaderOnlyWork(world.Machines[2]);

        paused.Host.Pause(TimeSpan.FromSeconds(seconds));
        world.Loop.RunFor(TimeSpan.FromSeconds(seconds) + Later);

        Assert.NotEqual(paused, world.Leader);
        AssertNothingIsReplaced(world);
    }

    // After each reset, the worker renews its lease through the next manager.
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void LeaderLosesItsNetwork_LeaderOnlyWorkOfAWorkerContinues(int resets)
    {
        using var world = new FailoverWorld(1, workers: 1);
        world.StartLeaderOnlyWork(world.Machines[3]);
        for (int i = 0; i < resets; i++)
        {
            world.ResetConnections(world.Machines[3]);
            world.Loop.RunFor(TimeSpan.FromSeconds(3));
        }

        world.Network.Isolate(world.Leader.Name);
        world.Loop.RunFor(Later);

        Assert.Equal(1, world.Terms);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void LeaderChanges_NothingIsReplaced(ulong seed)
    {
        using var world = new FailoverWorld(seed, workers: 1);
        world.StartLeaderOnlyWork(world.Machines[(int)seed]);

        world.Machines[0].Node.Lifecycle.Consensus!.Node.TransferLeadership(world.Machines[1].Node.Lifecycle.Consensus!.RaftId);
        world.Loop.RunFor(Later);

        Assert.Equal(world.Machines[1], world.Leader);
        AssertNothingIsReplaced(world);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void FirewallResetsAllConnections_NothingIsReplaced(ulong seed)
    {
        using var world = new FailoverWorld(seed, workers: 1);
        world.StartLeaderOnlyWork(world.Machines[(int)seed]);

        ResetAllConnections(world);
        world.Loop.RunFor(Later);

        AssertNothingIsReplaced(world);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void FirewallRejectsAllConnectionsForThreeSeconds_NoCopyIsReplaced(ulong seed)
    {
        using var world = new FailoverWorld(seed, workers: 1);

        world.Network.Options.ResetProbability = 1;
        ResetAllConnections(world);
        world.Loop.RunFor(TimeSpan.FromSeconds(3));
        world.Network.StopFaults();
        world.Loop.RunFor(Later);

        Assert.Equal((8, 8), (world.Workload.Running.Count, world.Workload.Started));
    }

    [Fact]
    public void NodeOnlySeemedToHaveEnded_StopsTheReplacedCopies_AndKeepsItsOtherTasks()
    {
        using var world = new FailoverWorld(1, workers: 1);
        SimulatedMachine away = world.Machines[3];
        IEnumerable<string> TasksOnNode() => world.Workload.Running.Where(t => t.Node == away.Name).Select(static t => t.TaskId);
        string[] copies = [.. TasksOnNode()];
        world.Create(TestWorkload.Service("everywhere", replicas: null));
        string global = Assert.Single(TasksOnNode().Except(copies));

        world.Network.Isolate(away.Name);
        world.ResetConnections(away);
        Assert.InRange(world.Until(() => world.Workload.Started == 14), 1, 2);
        world.Network.Heal();
        world.Loop.RunFor(Later);

        Assert.Equal([global], TasksOnNode());
        Assert.Equal((12, 14), (world.Workload.Running.Count, world.Workload.Started));
    }

    private static void ResetAllConnections(FailoverWorld world)
    {
        foreach (SimulatedMachine node in world.Machines)
        {
            world.ResetConnections(node);
        }
    }

    private static void AssertNothingIsReplaced(FailoverWorld world) =>
        Assert.Equal(
            (2 * world.Machines.Count, 2 * world.Machines.Count, 1),
            (world.Workload.Running.Count, world.Workload.Started, world.Terms)
        );
}
