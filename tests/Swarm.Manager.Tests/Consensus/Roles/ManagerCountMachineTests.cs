// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager.Tests.Roles;

/// <summary>Tests how the leader maintains the manager count. <see cref="ManagerCountWorld"/> checks that each change is safe.</summary>
public sealed class ManagerCountMachineTests
{
    private const int Minute = 60;

    [Theory]
    [InlineData(3, "", "a")]
    [InlineData(3, "b", "a")]
    [InlineData(3, "bc", "a b c")]
    [InlineData(3, "bcde", "a b c")]
    [InlineData(5, "bcd", "a b c")]
    [InlineData(5, "bcdef", "a b c d e")]
    [InlineData(1, "bc", "a")]
    public void Workers_ArePromotedUpToAnOddNumber_ThenTheLeaderIsIdle(int wanted, string workers, string voters)
    {
        var world = ManagerCountWorld.Create(wanted, "a", workers);

        world.Run(20);

        Assert.Equal(voters, world.Voters);
        Assert.Null(world.Machine.NextTimer);
        int count = voters.Split(' ').Length;
        Assert.Equal(count < wanted ? new TooFewManagers(count, wanted) : null, world.Reports.SingleOrDefault());
    }

    [Fact]
    public void Manager_IsAwayWhileAllOthersStop_KeepsItsVote()
    {
        var world = ManagerCountWorld.Create(3, "abc");
        foreach (string id in (string[])["a", "b", "c"])
        {
            world.Change(id, n =>
            {
                n.Description.Engine.Labels[NodeProcesses.PeerLabel] = NodeProcesses.EphemeralPeer;
                n.Status.State = id == "c" ? NodeStatus.Types.State.Ready : NodeStatus.Types.State.Disconnected;
                n.Status.Message = id == "c" ? "" : StatusText.Create("any words", StatusReason.NodeStopping);
            });
        }

        world.TurnOff("c");
        world.Run(8);

        Assert.Equal("a b c", world.Voters);
    }

    [Fact]
    public void Workers_JoinInTheFirstSeconds_AreNotReportedAsTooFew()
    {
        var world = ManagerCountWorld.Create(3, "a");
        world.Run(10);
        world.Add("b");
        world.Add("c");

        world.Run(Minute);

        Assert.Equal("a b c", world.Voters);
        Assert.Empty(world.Reports);
    }

    [Fact]
    public void Manager_ThatWasDemotedForANewLog_IsNotReportedAsMissing()
    {
        var world = ManagerCountWorld.Create(3, "abc");
        world.Run(Minute);

        world.SetRole("c", NodeRole.Worker);
        world.Run(20 * Minute);

        Assert.Equal("a b c", world.Voters);
        Assert.Empty(world.Reports);
    }

    [Theory]
    [InlineData("no offer")]
    [InlineData("drained")]
    [InlineData("down")]
    [InlineData("127.0.0.1:4242")]
    [InlineData("[::1]:0")]
    [InlineData("localhost:4242")]
    public void Worker_ThatCannotBeAManager_IsNotPromoted(string reason)
    {
        var world = ManagerCountWorld.Create(3, "a", "bc");
        world.Change(
            "b",
            reason switch
            {
                "no offer" => static n => n.Description.Engine.Labels.Remove(NodeProcesses.ManagerAddressLabel),
                "drained" => static n => n.Spec.Availability = NodeSpec.Types.Availability.Drain,
                "down" => static n => n.Status.State = NodeStatus.Types.State.Down,
                _ => n => n.Description.Engine.Labels[NodeProcesses.ManagerAddressLabel] = reason,
            }
        );

        world.Run(10);
        Assert.Empty(world.Changes);

        world.Add("d");
        world.Run(10);
        Assert.Equal("a c d", world.Voters);
    }

    [Fact]
    public void Promotion_PrefersOtherMachines_ThenOtherZones()
    {
        var world = ManagerCountWorld.Create(3, "a");
        world.Add("b", address: "host-a:4243", zone: "x");
        world.Add("c", hostname: "A", zone: "y");
        world.Add("d");
        world.Add("e");
        world.Add("f");
        world.Change("f", static n => n.Spec.Annotations.Labels["zone"] = "z");

        world.Run(10);

        Assert.Equal(["Promote f", "Promote d"], world.Changes);
    }

    [Fact]
    public void Managers_OnOneMachine_MoveToMachinesThatJoinLater()
    {
        var world = new ManagerCountWorld(3);
        world.Add("a", "127.0.0.1:4242", isManager: true);
        world.Add("b", "127.0.0.1:0");
        world.Add("c", "127.0.0.1:0");
        world.Elect("a");
        world.Run(10);
        world.Add("d");
        world.Add("e");

        world.Run(4 * Minute);
        Assert.Equal("a b c", world.Voters);

        world.Run(30 * Minute);
        Assert.Equal(["Promote b", "Promote c", "Promote d", "Demote b", "Promote e", "Demote c"], world.Changes);
    }

    [Fact]
    public void Manager_ThatStaysAway_IsDemotedBeforeAnotherNodeIsPromoted_AndReturnsAsAWorker()
    {
        var world = ManagerCountWorld.Create(3, "abc", "d");
        world.TurnOff("b");

        world.Run((5 * Minute) - 1);
        Assert.Empty(world.Changes);
        world.Run(10);
        Assert.Equal("a c d", world.Voters);

        world.TurnOn("b");
        world.Run(10 * Minute);
        Assert.Equal(["Demote b", "Promote d"], world.Changes);
    }

    [Theory]
    [InlineData("restart")]
    [InlineData("other leader")]
    [InlineData("same leader")]
    [InlineData("pause")]
    public void Delay_OfAManagerThatIsAway_StartsAgain(string cause)
    {
        var world = ManagerCountWorld.Create(3, "abc", "d");
        world.TurnOff("b");
        world.Run(4 * Minute);

        switch (cause)
        {
            case "restart":
                world.TurnOn("b");
                world.Run(1);
                world.TurnOff("b");
                break;
            case "pause":
                world.Pause(10 * Minute);
                break;
            default:
                world.Elect(cause == "same leader" ? "a" : "c");
                break;
        }

        world.Run(4 * Minute);
        Assert.Empty(world.Changes);
        world.Run(2 * Minute);
        Assert.Equal("a c d", world.Voters);
    }

    [Theory]
    [InlineData("abc", "c", "a b c")]
    [InlineData("abcde", "e", "a b c d e")]
    [InlineData("abcde", "de", "a b c")]
    [InlineData("abcdefg", "efg", "a b c d g")]
    [InlineData("abcde", "cde", "a b c d e")]
    public void LostManagers_WithoutOtherNodes_AreDemotedOnlyIfMoreCanFailAfterwards(string managers, string lost, string voters)
    {
        var world = ManagerCountWorld.Create(managers.Length, managers);
        foreach (char id in lost)
        {
            world.TurnOff($"{id}");
        }

        world.Run(15 * Minute);

        Assert.Equal(voters, world.Voters);
    }

    [Fact]
    public void Manager_IsLostDuringTheDemotionOfAnother_TheDemotionIsCanceled()
    {
        var world = ManagerCountWorld.Create(3, "abc", "d");
        world.SetRole("b", NodeRole.Worker);
        world.TurnOff("c");

        world.Run(6 * Minute);

        Assert.Equal(["CancelDemotion b", "Demote c", "Promote d"], world.Changes);
        Assert.Equal("a b d", world.Voters);
    }

    // After a recovery, the only remaining member may be one that was being demoted.
    [Fact]
    public void OnlyMember_IsBeingDemoted_TheDemotionIsCanceled()
    {
        var world = ManagerCountWorld.Create(3, "a", "bc");
        world.SetRole("a", NodeRole.Worker);

        world.Run(Minute);

        Assert.Equal(["CancelDemotion a", "Promote b", "Promote c"], world.Changes);
    }

    [Fact]
    public void Promotion_ThatDoesNotComplete_IsCanceled_AndAnotherNodeIsPromoted()
    {
        var world = ManagerCountWorld.Create(3, "a", "bcd");
        world.CannotJoin.Add("b");

        world.Run(20 * Minute);

        Assert.Equal(["Promote b", "CancelPromotion b", "Promote c", "Promote d"], world.Changes);
    }

    [Fact]
    public void ThirdNode_ThatCannotJoin_IsTriedLessOften_AndAtOnceAfterItsRestart()
    {
        var world = ManagerCountWorld.Create(3, "a", "bc");
        world.CannotJoin.Add("c");

        world.Run(60 * Minute);
        Assert.Equal("a", world.Voters);
        Assert.Single(world.Changes, "Promote b");
        Assert.Equal(5, world.Changes.Count(static c => c == "CancelPromotion c"));

        world.TurnOff("c");
        world.CannotJoin.Clear();
        world.TurnOn("c");
        world.Run(10);
        Assert.Equal("a b c", world.Voters);
    }

    [Fact]
    public void Machine_ThatJoinsAgain_ReplacesItsFormerNodeAtOnce()
    {
        var world = ManagerCountWorld.Create(3, "abc");
        world.Run(10);
        world.TurnOff("b");
        world.Add("n", "host-b:4242", hostname: "b");

        world.Run(10);

        Assert.Equal(["Demote b", "Promote n", "Remove b"], world.Changes);
        Assert.Equal("a c n", world.Voters);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void NewerNodeOfAMachine_IsDown_IsRemovedOnlyIfTheOlderOneStaysReady(bool hasReturned)
    {
        var world = ManagerCountWorld.Create(1, "a", "b");
        world.Run(10 * Minute);
        world.Add("n", "host-b:4242", hostname: "b");
        world.Run(10);
        world.TurnOff("n");
        world.Run(20);
        if (!hasReturned)
        {
            world.TurnOff("b");
        }

        world.Run(Minute);

        Assert.Equal(hasReturned ? ["Remove n"] : [], world.Changes);
        Assert.Null(world.Machine.NextTimer);
    }

    [Fact]
    public void OlderNodeOfAMachine_IsOffDuringAPromotion_ItsWaitStartsAgain()
    {
        var world = ManagerCountWorld.Create(1, "a", "bx");
        world.Run(10 * Minute);
        world.Add("n", "host-b:4242", hostname: "b");
        world.Run(10);
        world.TurnOff("n");
        world.Run(20);
        world.CannotJoin.Add("x");
        world.SetRole("x", NodeRole.Manager);
        world.TurnOff("b");
        world.Run(70);
        world.TurnOn("b");
        world.SetRole("x", NodeRole.Worker);

        world.Run(30);

        Assert.Empty(world.Changes);
    }

    [Theory]
    [InlineData("host-b:4242", "host-b:4242", "other", 0)]
    [InlineData("host-b:4242", "host-b:4243", "b", 0)]
    [InlineData("host-b:0", "host-b:0", "b", 0)]
    [InlineData("host-b:4242", "host-b:4242", "b", 6 * Minute)]
    public void Node_ThatCanBeAnotherProgram_ReplacesNoNode(string former, string address, string hostname, int secondsTogether)
    {
        var world = ManagerCountWorld.Create(1, "a");
        world.Add("b", former);
        world.Run(10);
        world.Add("n", address, hostname);
        world.Run(secondsTogether);
        world.TurnOff("b");

        world.Run(10);

        Assert.Empty(world.Changes);
    }

    [Fact]
    public void PromotionByAnOperator_Stays_AndAnotherFollowerIsDemotedLater()
    {
        var world = ManagerCountWorld.Create(3, "acd", "b");
        world.SetRole("b", NodeRole.Manager);

        world.Run(4 * Minute);
        Assert.Equal("a b c d", world.Voters);
        world.Run(2 * Minute);
        Assert.Equal("a b d", world.Voters);
    }

    [Theory]
    [InlineData("d", false, "a c d", "a c d")]
    [InlineData("", false, "a c", "a b c")]
    [InlineData("", true, "a c", "a")]
    public void DemotionByAnOperator_IsFollowedByAnOddNumber(string workers, bool isDrained, string soon, string later)
    {
        var world = ManagerCountWorld.Create(3, "abc", workers);
        world.Change("b", n => n.Spec.Availability = isDrained ? NodeSpec.Types.Availability.Drain : default);
        world.SetRole("b", NodeRole.Worker);

        world.Run(50);
        Assert.Equal(soon, world.Voters);
        world.Run(6 * Minute);
        Assert.Equal(later, world.Voters);
    }

    [Fact]
    public void Change_AfterAnOperatorChangedTheManagers_IsNotWritten()
    {
        var world = ManagerCountWorld.Create(3, "ab", "cd");
        world.BeforeWrite = () => world.SetRole("d", NodeRole.Manager);

        world.Run(20);

        Assert.Empty(world.Changes);
        Assert.Equal("a b d", world.Voters);
    }

    [Fact]
    public void RandomFaults_CauseOnlySafeChanges_AndEndWithTheWantedNumber()
    {
        var kinds = new HashSet<string>();
        Assert.All(TestSeeds.Of(fast: 15, all: 60), seed =>
        {
            var random = new SeededRandom(seed);
            int wanted = 1 + (2 * random.Next(4));
            var world = ManagerCountWorld.Create(wanted, "a", "bcdefgh"[..random.Next(8)]);
            for (int step = 0; step < 30; step++)
            {
                Disturb(world, random, $"n{step}");
                world.Run(1 + random.Next(random.Next(4) == 0 ? 7 * Minute : 6));
            }

            world.CannotJoin.Clear();
            foreach (Node node in world.Nodes)
            {
                world.Change(node.Id, static n => n.Spec.Availability = NodeSpec.Types.Availability.Active);
                world.TurnOff(node.Id);
                world.TurnOn(node.Id);
            }

            // After a canceled promotion, the leader keeps a timer running until it may retry that node.
            world.Run(30 * Minute);
            int nodes = world.Nodes.Count();
            Assert.Equal(Math.Min(wanted, nodes - 1 + (nodes % 2)), world.Voters.Split(' ').Length);
            Assert.Null(world.Machine.NextTimer);
            kinds.UnionWith(world.Changes.Select(static c => c.Split(' ')[0]));
        });

        // A blocked demotion takes two faults in the same second, so it is tested separately. The rollout simulation covers handovers.
        string[] elsewhere = [nameof(ManagerChangeKind.CancelDemotion), nameof(ManagerChangeKind.HandOver)];
        Assert.Empty(Enum.GetNames<ManagerChangeKind>().Except([.. kinds, .. elsewhere]));
    }

    private static void Disturb(ManagerCountWorld world, SeededRandom random, string newId)
    {
        Node[] nodes = [.. world.Nodes];
        Node node = nodes[random.Next(nodes.Length)];
        switch (random.Next(12))
        {
            case 0 or 1:
                world.TurnOff(node.Id);
                break;
            case 2 or 3 or 4:
                world.TurnOn((Array.Find(nodes, n => !world.IsOn(n.Id)) ?? node).Id);
                break;
            case 5:
                world.TurnOff(node.Id);
                world.Add(newId, ManagerSite.GetOfferedAddress(node), node.Description.Hostname);
                break;
            case 6:
                world.Elect(world.Leader);
                break;
            case 7:
                world.Pause(Minute + random.Next(10 * Minute));
                break;
            case 8:
                world.CannotJoin.Add(node.Id);
                break;
            case 9:
                world.Change(node.Id, n => n.Spec.Annotations.Labels["zone"] = $"zone-{random.Next(3)}");
                break;
            case 10:
                world.Change(node.Id, static n => n.Spec.Availability = NodeSpec.Types.Availability.Drain);
                break;
            case 11 when node.Id != world.Leader:
                world.SetRole(node.Id, node.Spec.DesiredRole == NodeRole.Manager ? NodeRole.Worker : NodeRole.Manager);
                break;
        }
    }
}
