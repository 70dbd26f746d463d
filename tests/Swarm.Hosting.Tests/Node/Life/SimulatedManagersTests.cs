// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Hosting.Tests.Life;

/// <summary>
/// Runs complete nodes through random commands and faults. <c>eng/simulate.sh managers</c> runs any number of seeds, and can repeat one.
/// </summary>
public sealed class SimulatedManagersTests
{
    [Fact]
    public void RandomScenarios_EndAsCommandedLast() =>
        SimulatedScenarios.AssertPass<SimulatedActionKind>(fast: 8, all: 100, static seed => new SimulatedScenario(seed));

    /// <summary>Each of these seeds found a fault.</summary>
    [Theory]
    [InlineData(45UL)]
    [InlineData(940UL)]
    [InlineData(1256UL)]
    [InlineData(1265UL)]
    [InlineData(1529UL)]
    [InlineData(13873UL)]
    public void FormerlyFailedScenario_EndsAsCommandedLast(ulong seed) =>
        Assert.Null(
            new SimulatedScenario(seed) { LosesDirectories = false }
                .Run()
                .Error
        );

    /// <summary>A removed manager forwarded the calls of a new manager, and returned the rejection that was meant for itself.</summary>
    [Theory]
    [InlineData(111441UL)]
    [InlineData(117463UL)]
    public void ManagerIsRemovedWhileAnotherJoins_OnlyTheFirstThinksThatItWasRemoved(ulong seed) =>
        Assert.Null(new SimulatedScenario(seed).Run().Error);

    /// <summary>The remaining manager knew about the removal only from a snapshot.</summary>
    [Fact]
    public void ManagerIsDemotedAndPromotedWhileOff_AllOthersAreReplaced_JoinsAgain() =>
        Assert.Null(new SimulatedScenario(155555).Run().Error);

    /// <summary>The machine has the same options as before. Nobody demotes its former node.</summary>
    [Theory]
    [InlineData(1UL)]
    [InlineData(2UL)]
    [InlineData(3UL)]
    public void ManagerWithoutItsDirectory_JoinsAgain_AndReplacesItsFormerMember(ulong seed)
    {
        using var cluster = new SimulatedManagers(seed, nodes: 3);
        cluster.Start();
        cluster.PromoteAll();
        cluster.Write("before");

        for (int i = 0; i < cluster.Nodes.Count; i++)
        {
            string former = cluster.Nodes[i].Id;
            Assert.True(cluster.TryLoseDirectory(cluster.Nodes[i], isNoticed: true));
            Assert.False(cluster.TryLoseDirectory(cluster.Nodes[(i + 1) % 3], isNoticed: true));
            cluster.Write($"after-{i}");
            cluster.Settle(TimeSpan.Zero);

            Assert.NotEqual(former, cluster.Nodes[i].Id);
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

        IReadOnlyList<(RaftMemberStatus.Types.Reachability Reachability, bool IsVoter)> seen = cluster.PromoteAndObserve(cluster.Nodes[1]);

        Assert.Contains((RaftMemberStatus.Types.Reachability.Unknown, false), seen);
        Assert.DoesNotContain((RaftMemberStatus.Types.Reachability.Reachable, false), seen);
    }

    [Fact]
    public void SecondManager_RestartedAtAnotherAddressDuringItsPromotion_RunsSoon()
    {
        using var cluster = new SimulatedManagers(seed: 1, nodes: 2, hasNameService: false);
        cluster.Start();

        TimeSpan time = cluster.PromoteAndMove(cluster.Nodes[1]);

        Assert.True(time < TimeSpan.FromSeconds(15), $"The manager runs after {time}.");
        cluster.Settle(TimeSpan.Zero);
    }

    [Theory]
    [InlineData(1UL)]
    [InlineData(2UL)]
    [InlineData(3UL)]
    [InlineData(4UL)]
    public void Manager_OffWhileTheLeaderGotAnotherAddress_FindsItSoon(ulong seed)
    {
        using var cluster = new SimulatedManagers(seed, nodes: 3);
        cluster.Start();

        TimeSpan time = cluster.MoveLeaderWhileOff(off: cluster.Nodes[2], moved: cluster.Nodes[1]);

        Assert.True(time < TimeSpan.FromSeconds(30), $"The manager knows the new address after {time}.");
        cluster.Settle(TimeSpan.Zero);
    }

    /// <summary>While there is no leader, the backoff of each agent grows, and most addresses that it knows reject it.</summary>
    [Theory]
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
        for (int i = 0; i < cluster.Nodes.Count; i++)
        {
            cluster.TurnOff(cluster.Nodes[i], isNoticed: true);
            cluster.Nodes[i].Place.Address = haveMoved ? $"10.1.0.{i + 1}:4242" : cluster.Nodes[i].Place.Address;
        }

        SimulatedNode[] quorum = [.. cluster.Nodes.Take(3)];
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
    /// A new leader waits 30 s for each node. Each silent address costs a worker 5 s of this time. The manager that returns has moved, so most
    /// addresses that the workers know stay dead.
    /// </summary>
    [Theory]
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
        cluster.Promote(cluster.Nodes.Take(managers));
        SimulatedNode[] lost = [.. cluster.Nodes.Take((managers / 2) + 1)];
        SimulatedNode[] silent = isNoticed ? [] : lost;
        SimulatedNode[] workers = [.. cluster.Nodes.Skip(managers)];
        Array.ForEach(lost, node => cluster.TurnOff(node, isNoticed));
        Array.ForEach(silent, cluster.Silence);
        cluster.RunFor(TimeSpan.FromMinutes(1));
        Assert.All(workers, static n => Assert.Empty(n.Node.Status.SessionManager));
        lost[0].Place.Address = "10.1.0.1:4242";
        cluster.Start(lost[0]);
        cluster.RunUntil(() => cluster.Leader is not null);

        TimeSpan time = cluster.RunUntil(() =>
        {
            Assert.DoesNotContain(workers, IsDown);
            return workers.All(static n => n.Node.Status.SessionManager.Length > 0);
        });

        Assert.True(time < TimeSpan.FromSeconds(10 + (5 * silent.Length)), $"The last session opened {time} after the election.");
        cluster.Settle(TimeSpan.Zero);

        bool IsDown(SimulatedNode node) =>
            cluster.Leader?.Node.Manager!.Writer.Committed.Get<Node>(node.Id)!.Status.State == NodeStatus.Types.State.Down;
    }
}
