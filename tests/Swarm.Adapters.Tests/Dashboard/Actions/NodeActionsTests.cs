// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Dashboard.Actions;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Tests.Support;
using Availability = Swarm.Api.NodeSpec.Types.Availability;
using ClusterSnapshot = Swarm.Dashboard.Actions.ClusterSnapshot;

namespace Swarm.Dashboard.Tests.Actions;

public sealed class NodeActionsTests
{
    private readonly Service _web = Samples.Service("web", 2);
    private readonly Service _database = Samples.Service("database", 1);
    private readonly Service _agent = Samples.Service("agent", null);

    [Fact]
    public void Drain_ForecastsTheMoves()
    {
        ClusterTask[] tasks =
        [
            Samples.Task(_web, 1, node: 1),
            Samples.Task(_web, 2, node: 2),
            Samples.Task(_database, 1, node: 1),
            Samples.Task(_agent, 0, node: 1),
            Samples.Task(_agent, 0, node: 2),
            Samples.Task(_agent, 0, node: 3),
        ];

        PlannedAction plan = Plan(1, [Samples.Node(1), Samples.Node(2), Samples.Node(3)], tasks).Drain();

        MessageAssert.EachMentions(
            plan.Preview.Effects,
            ["agent", "stop last", "node-1", "not be replaced"],
            ["database.1", "node-3", "stops first"],
            ["web.1", "node-3", "starts first"],
            ["node-1", "not receive new tasks", "one hour"]
        );
        MessageAssert.Mentions(Assert.Single(plan.Preview.Warnings), "database", "briefly", "no running tasks");
        var request = Assert.IsType<UpdateNodeRequest>(plan.Request);
        Assert.Equal((Availability.Drain, Samples.StoredVersion), (request.Spec.Availability, request.NodeVersion.Index));
    }

    [Fact]
    public void Drain_LastNode_WarnsThatNothingCanMove()
    {
        ActionPreview preview = Plan(1, [Samples.Node(1)], Samples.Task(_web, 1), Samples.Task(_web, 2)).Drain().Preview;

        MessageAssert.Mentions(Assert.Single(preview.Effects), "node-1", "not receive new tasks", "one hour");
        MessageAssert.Mentions(preview.Warnings[0], "No other node", "web.1, web.2 cannot move");
    }

    [Fact]
    public void Pause_And_Activate_ExplainTheDifference()
    {
        MessageAssert.Mentions(
            Assert.Single(Plan(1, [Samples.Node(1)], Samples.Task(_database, 1)).Pause().Preview.Effects),
            "node-1",
            "1 task",
            "no new"
        );
        MessageAssert.EachMentions(
            Plan(1, [Samples.Node(1, availability: Availability.Drain)]).Activate().Preview.Effects,
            ["node-1 can receive"],
            ["Starts 1 task of agent"],
            ["not be moved"]
        );
    }

    [Fact]
    public void Drain_OnlyNodeForAService_SaysThatItCannotMove()
    {
        _database.Spec.Task.Placement = new Placement { Constraints = { "node.hostname==node-1" } };

        ActionPreview preview = Plan(1, [Samples.Node(1), Samples.Node(2)], Samples.Task(_database, 1, node: 1)).Drain().Preview;

        Assert.StartsWith(
            "database.1 cannot move to node-2: no suitable node (",
            Assert.Single(preview.Warnings),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Promote_SecondManager_WarnsAboutTheEvenNumber()
    {
        PlannedAction plan = Plan(2, [Samples.Node(1, isManager: true), Samples.Node(2)]).Promote();

        MessageAssert.Mentions(Assert.Single(plan.Preview.Warnings), "2 managers", "odd number");
        Assert.Contains(
            "The cluster will have 2 managers. If one fails, services cannot be changed until it is back.",
            plan.Preview.Effects
        );
        Assert.Equal(NodeRole.Manager, Assert.IsType<UpdateNodeRequest>(plan.Request).Spec.DesiredRole);
    }

    [Fact]
    public void Promote_ThirdManager_HasNoWarning()
    {
        Node[] nodes = [Samples.Node(1, isManager: true), Samples.Node(2, isManager: true), Samples.Node(3)];

        ActionPreview preview = Plan(3, nodes).Promote().Preview;

        Assert.Empty(preview.Warnings);
        Assert.Contains("The cluster will have 3 managers and needs 2 of them for a quorum.", preview.Effects);
    }

    [Fact]
    public void Demote_Leader_Warns()
    {
        Node leader = Samples.Node(1, isManager: true);
        leader.ManagerStatus = new ManagerStatus { Leader = true };

        IReadOnlyList<string> warnings = Plan(1, [leader, Samples.Node(2, isManager: true)]).Demote().Preview.Warnings;

        Assert.StartsWith("node-1 is the leader.", warnings[0], StringComparison.Ordinal);
        MessageAssert.Mentions(warnings[1], "at least 3 managers");
    }

    [Fact]
    public void Action_WithoutAnEffect_IsRejected()
    {
        Node manager = Samples.Node(1, isManager: true);
        AssertRejected("node-1 is the only manager. Promote another node first", Plan(1, [manager]).Demote);
        AssertRejected("node-1 is already a manager or is being promoted", Plan(1, [manager]).Promote);
        AssertRejected("node-1 is already active", () => Plan(1, [manager]).Activate());
        AssertRejected("node-2 is not a manager", Plan(2, [manager, Samples.Node(2)]).Demote);
        AssertRejected("node-1 is already drained", () => Plan(1, [Samples.Node(1, availability: Availability.Drain)]).Drain());
        AssertRejected("node-1 is already paused", Plan(1, [Samples.Node(1, availability: Availability.Pause)]).Pause);
    }

    private NodeActions Plan(int node, Node[] nodes, params ClusterTask[] tasks) =>
        new(nodes[node - 1], new ClusterSnapshot(nodes, [_web, _database, _agent], tasks, Samples.Now));

    private static void AssertRejected(string message, Func<PlannedAction> plan)
    {
        SwarmException error = Assert.Throws<SwarmException>(plan);
        Assert.Equal((SwarmErrorCode.FailedPrecondition, message), (error.Code, error.Message));
    }
}
