// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>
/// Runs full nodes under random commands and faults. <c>eng/checks/simulate.sh managers</c> runs more seeds, or replays one.
/// </summary>
public sealed class SimulatedManagersTests
{
    [Fact]
    public void RandomScenarios_EndAsCommandedLast() =>
        SimulatedScenarios.AssertPass<SimulatedActionKind>(fast: 8, all: 100, static seed => new ManagerScenario(seed));

    /// <summary>The machine has the same options as before. Nobody demotes its former node.</summary>
    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(1UL)]
    [InlineData(2UL)]
    [InlineData(3UL)]
    public void ManagerWithoutItsDirectory_JoinsAgain_AndReplacesItsFormerMember(ulong seed)
    {
        using var cluster = new SimulatedManagers(seed, nodes: 3);
        cluster.Start();
        cluster.PromoteAll();
        cluster.Write("before");

        for (int i = 0; i < cluster.Machines.Count; i++)
        {
            string former = cluster.Machines[i].Id;
            Assert.True(cluster.TryLoseDirectory(cluster.Machines[i], isNoticed: true));
            Assert.False(cluster.TryLoseDirectory(cluster.Machines[(i + 1) % 3], isNoticed: true));
            cluster.Write($"after-{i}");
            cluster.Settle(TimeSpan.Zero);

            Assert.NotEqual(former, cluster.Machines[i].Id);
            Assert.DoesNotContain(
                "must be a Worker",
                cluster.History[cluster.History.IndexOf("before", StringComparison.Ordinal)..],
                StringComparison.Ordinal
            );
        }
    }

    /// <summary>Operators stop the next manager as soon as all managers are reachable.</summary>
    [Fact]
    public void NewManager_IsReachableOnlyWhenItCanVote()
    {
        using var cluster = new SimulatedManagers(seed: 1, nodes: 2);
        cluster.Start();

        IReadOnlyList<(RaftMemberStatus.Types.Reachability Reachability, bool IsVoter)> seen = cluster.PromoteAndObserve(
            cluster.Machines[1]
        );

        Assert.Contains((RaftMemberStatus.Types.Reachability.Unknown, false), seen);
        Assert.DoesNotContain((RaftMemberStatus.Types.Reachability.Reachable, false), seen);
    }

    [Fact]
    public void SecondManager_RestartedAtAnotherAddressDuringItsPromotion_RunsSoon()
    {
        using var cluster = new SimulatedManagers(seed: 1, nodes: 2, hasNameService: false);
        cluster.Start();

        TimeSpan time = cluster.PromoteAndMove(cluster.Machines[1]);

        Assert.True(time < TimeSpan.FromSeconds(15), $"The manager runs after {time}.");
        cluster.Settle(TimeSpan.Zero);
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(1UL)]
    [InlineData(2UL)]
    [InlineData(3UL)]
    [InlineData(4UL)]
    public void Manager_OffWhileTheLeaderGotAnotherAddress_FindsItSoon(ulong seed)
    {
        using var cluster = new SimulatedManagers(seed, nodes: 3);
        cluster.Start();

        TimeSpan time = cluster.MoveLeaderWhileOff(off: cluster.Machines[2], moved: cluster.Machines[1]);

        Assert.True(time < TimeSpan.FromSeconds(30), $"The manager knows the new address after {time}.");
        cluster.Settle(TimeSpan.Zero);
    }

    /// <summary>While there is no leader, each agent's backoff grows, and most of the addresses it knows reject it.</summary>
    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(1UL, false)]
    [InlineData(2UL, false)]
    [InlineData(3UL, false)]
    [InlineData(1UL, true)]
    [InlineData(2UL, true)]
    [InlineData(3UL, true)]
    public void QuorumReturnsAfterAMinute_EachManagerHasASessionAtOnce(ulong seed, bool haveMoved)
    {
        using var cluster = new SimulatedManagers(seed, nodes: 5);
        cluster.Start();
        cluster.PromoteAll();
        for (int i = 0; i < cluster.Machines.Count; i++)
        {
            cluster.Kill(cluster.Machines[i]);
            cluster.Machines[i].Endpoint = haveMoved ? $"10.1.0.{i + 1}:4242" : cluster.Machines[i].Endpoint;
        }

        SimulatedNode[] quorum = [.. cluster.Machines.Take(3)];
        cluster.Start(quorum[0]);
        cluster.Start(quorum[1]);
        cluster.RunFor(TimeSpan.FromMinutes(1));
        cluster.Start(quorum[2]);
        cluster.RunUntil(() => quorum.All(static n => n.Node.Status.HasLeader));

        TimeSpan time = cluster.RunUntil(() => quorum.All(static n => n.Node.Status.SessionManager.Length > 0));

        Assert.True(time < TimeSpan.FromSeconds(1), $"The last session opened {time} after the election.");
        cluster.Settle(TimeSpan.Zero);
    }

    /// <summary>
    /// A new leader waits 30 s for each node, and each unresponsive address costs a worker 5 s of that. The returning manager has moved, so
    /// most of the addresses that the workers know stay dead.
    /// </summary>
    [Theory]
    [Level(TestLevel.Long)]
    [InlineData(3, false, 1UL)]
    [InlineData(3, true, 2UL)]
    [InlineData(5, false, 3UL)]
    [InlineData(5, true, 4UL)]
    [InlineData(7, false, 5UL)]
    [InlineData(7, true, 6UL)]
    public void QuorumReturnsAfterAMinute_EachWorkerHasASessionBeforeItIsDown(int managers, bool isNoticed, ulong fastSeed) =>
        TestSeeds.Of(fast: 0, all: 8, fastSeed).ForEach(seed => ReturnQuorum(seed, managers, isNoticed));

    private static void ReturnQuorum(ulong seed, int managers, bool isNoticed)
    {
        using var cluster = new SimulatedManagers(seed, nodes: managers + 16, hasNameService: false);
        cluster.Start();
        cluster.Promote(cluster.Machines.Take(managers));
        SimulatedNode[] lost = [.. cluster.Machines.Take((managers / 2) + 1)];
        SimulatedNode[] silent = isNoticed ? [] : lost;
        SimulatedNode[] workers = [.. cluster.Machines.Skip(managers)];
        Array.ForEach(lost, node => cluster.Kill(node, silently: !isNoticed));
        Array.ForEach(silent, cluster.Silence);
        cluster.RunFor(TimeSpan.FromMinutes(1));
        Assert.All(workers, static n => Assert.Empty(n.Node.Status.SessionManager));
        lost[0].Endpoint = "10.1.0.1:4242";
        cluster.Start(lost[0]);
        cluster.RunUntil(() => cluster.FindLeader() is not null);

        TimeSpan time = cluster.RunUntil(() =>
        {
            Assert.DoesNotContain(workers, IsDown);
            return workers.All(static n => n.Node.Status.SessionManager.Length > 0);
        });

        Assert.True(time < TimeSpan.FromSeconds(10 + (5 * silent.Length)), $"The last session opened {time} after the election.");
        cluster.Settle(TimeSpan.Zero);

        bool IsDown(SimulatedNode node) =>
            cluster.FindLeader()?.Node.Manager!.Writer.Committed.Get<Node>(node.Id)!.Status.State == NodeStatus.Types.State.Down;
    }
}
