// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;
using static Swarm.Api.NodeStatus.Types;

namespace Swarm.Manager.Tests.Dispatching;

/// <summary>Tests that a node cannot obtain tasks that are constrained to another node's host name.</summary>
public sealed class HostnameReservationsTests
{
    private static readonly ConstraintExpression OnDb = ConstraintExpression.Parse("node.hostname==db");
    private readonly TestState _state = new();

    public HostnameReservationsTests() => Join("first", "db");

    [Fact]
    public void NodeThatChangesItsNameToThatOfAnotherNode_IsNotMatched_UntilThatNodeIsRemoved()
    {
        Join("worker", "web");

        Report("worker", "DB");
        Report("worker", "DB");
        Write("first", State.Down);
        Report("worker", "DB");
        Assert.Equal(["first"], Matching());

        // The node can neither remove the managers' label nor evade it by reporting a description without labels.
        Report("worker", "db", new EngineDescription { Labels = { [NodeReports.HostnameOwnerLabel] = "" } });
        Report("worker", "db", engine: null);
        Report("worker", "");
        Report("worker", "db");
        Assert.Equal(["first"], Matching());
        Assert.False(OnDb.Allows(_state.Get<Node>("worker")!));
        Assert.Contains("its host name belongs to node first", _state.Get<Node>("worker")!.GetProblem(), StringComparison.Ordinal);

        _state.Apply(static tx =>
        {
            tx.Remove<Node>("first");
            HostnameReservations.Release(tx, "first");
        });
        Assert.Equal(["worker"], Matching());
        Assert.Equal("", _state.Get<Node>("worker")!.GetProblem());
    }

    [Fact]
    public void MachineThatWasInstalledAgain_GetsItsName_WhenItsFormerNodeIsDown()
    {
        Join("again", "db");
        Assert.Equal(["first"], Matching());

        Write("first", State.Down);
        Assert.Equal(["again", "first"], Matching());

        Join("later", "db");
        Assert.Equal(["again", "first"], Matching());
    }

    [Fact]
    public void OwnerIsRenamed_MachineThatJoinedWithTheNameGetsIt()
    {
        Join("a", "web");
        Report("a", "db");
        Join("b", "db");
        Assert.Equal(["first"], Matching());

        Report("first", "other");

        Assert.Equal(["b"], Matching());
    }

    [Fact]
    public void RenamedMachine_GetsANameThatNoOtherNodeHas_AndAnOperatorConfirmsOthers()
    {
        Join("worker", "web");
        Report("worker", "new");
        Assert.True(ConstraintExpression.Parse("node.hostname==new").Matches(_state.Get<Node>("worker")!));

        Report("worker", "db");
        Node node = _state.Get<Node>("worker")!.Clone();
        node.Spec.Annotations.Labels[NodeReports.ConfirmedHostnameLabel] = "db";
        _state.Put(node);
        Assert.Equal(["first", "worker"], Matching());
    }

    [Fact]
    public void NodesThatHadTheSameNameBefore_KeepIt()
    {
        Node twin = _state.Get<Node>("first")!.Clone();
        twin.Id = "twin";
        _state.Put(twin);

        Report("twin", "db");
        Report("first", "db");

        Assert.Equal(["first", "twin"], Matching());
    }

    private string[] Matching() => [.. _state.View.All<Node>().Where(OnDb.Matches).Select(static n => n.Id)];

    private void Join(string id, string hostname)
    {
        _state.Put(TestObjects.Node(id));
        Report(id, hostname);
    }

    private void Report(string id, string hostname) => Report(id, hostname, new EngineDescription());

    private void Report(string id, string hostname, EngineDescription? engine) =>
        Write(id, State.Ready, new NodeDescription { Hostname = hostname, Engine = engine });

    private void Write(string id, State state, NodeDescription? description = null) =>
        _state.Apply(new DispatcherCommand.WriteNodes([new DispatcherCommand.NodeWrite(id, state, "", null, description)]).Apply);
}
