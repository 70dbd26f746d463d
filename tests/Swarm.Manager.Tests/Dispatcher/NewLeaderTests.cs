// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Testing;
using static Swarm.Api.NodeStatus.Types;

namespace Swarm.Manager.Tests.Dispatching;

/// <summary>Nodes keep their status and sessions across a leader change.</summary>
public sealed class NewLeaderTests
{
    private const string Address = "10.0.0.9";

    private readonly DispatcherHarness _h = new();
    private readonly SeededIdGenerator _ids = new(new SeededRandom(1));

    [Fact]
    public void StartLeading_AThousandNodesConnectAgain_WritesNothing()
    {
        var sessions = new Dictionary<string, string>();
        for (int i = 0; i < 1_000; i++)
        {
            Node node = TestObjects.Node($"n{i}", State.Ready);
            node.Status.Addr = Address;
            node.Description = new NodeDescription { Hostname = node.Id };
            sessions.Add(_h.State.Put(node).Id, _ids.NewId());
        }

        ulong writes = _h.State.View.Index;

        _h.Lead();
        foreach ((string node, string session) in sessions)
        {
            _h.OpenSession(node, session, new NodeDescription { Hostname = node }, Address);
            _h.OpenAssignments(node, session);
        }

        Assert.Equal(writes, _h.State.View.Index);
        Assert.Empty(_h.Closed);
        Assert.Equal(sessions, _h.Sessions.ToDictionary(sent => sent.Message.Node.Id, sent => sent.Message.SessionId));
    }

    [Theory]
    [InlineData("")]
    [InlineData("not an id")]
    public void OpenSession_WithoutAValidId_RegistersANewSession(string session)
    {
        _h.State.Put(TestObjects.Node("n1", State.Ready));
        _h.Lead();

        _h.OpenSession("n1", session);

        Assert.True(ObjectNaming.IsId(_h.Sessions[0].Message.SessionId));
    }

    [Fact]
    public void OpenSession_NodeWasDownOrHasANewSession_CannotUseItsOldSession()
    {
        _h.State.Put(TestObjects.Node("down", State.Down));
        _h.State.Put(TestObjects.Node("new", State.Ready));
        _h.Lead();
        _h.Register("new");
        string old = _ids.NewId();

        _h.OpenSession("down", old);
        _h.OpenSession("new", old);

        Assert.DoesNotContain(_h.Sessions, sent => sent.Message.SessionId == old);
    }

    // The node has restarted, and its first manager failed before it could write the new status.
    [Theory]
    [InlineData(false, State.Ready)]
    [InlineData(true, State.Disconnected)]
    public void LeavingNode_ContinuesToSendHeartbeats_StaysLeavingOnlyIfItAnnouncesAgain(bool announces, State expected)
    {
        Node node = TestObjects.Node("n1", State.Disconnected);
        node.Status.Message = StatusText.Create("any words", StatusReason.NodeStopping);
        _h.State.Put(node);
        _h.Lead();
        string session = _ids.NewId();
        _h.OpenSession("n1", session);
        if (announces)
        {
            _h.Machine.OnNodeShutdown(7, "n1", session, _h.Now);
        }

        for (int i = 0; i < 3; i++)
        {
            _h.Machine.OnHeartbeat("n1", session, _h.Now);
            _h.ExecuteOutputs();
            _h.Advance(TimeSpan.FromSeconds(5));
        }

        Assert.Equal(expected, _h.State.Get<Node>("n1")!.Status.State);
    }

    [Fact]
    public void LeavingNode_ContinuesItsSession_StaysLeaving()
    {
        Node node = TestObjects.Node("n1", State.Disconnected);
        node.Status.Message = StatusText.Create("any words", StatusReason.NodeStopping);
        _h.State.Put(node);
        _h.Lead();

        _h.OpenSession("n1", _ids.NewId());
        Assert.True(_h.State.Get<Node>("n1")!.IsLeaving());
        _h.Advance(TimeSpan.FromMinutes(1));

        NodeStatus status = _h.State.Get<Node>("n1")!.Status;
        Assert.Equal((State.Down, StatusText.Create(StatusReason.NodeStopping)), (status.State, status.Message));
    }

    [Fact]
    public void ManagerWasPaused_NodesHaveTwoPeriodsToReturn()
    {
        string[] nodes = ["returns", "connected", "expected"];
        Array.ForEach(nodes, id => _h.State.Put(TestObjects.Node(id, State.Ready)));
        _h.Lead();
        string session = _h.Register("returns");
        _h.Register("connected");

        _h.Pause(TimeSpan.FromMinutes(5));
        _h.Advance(TimeSpan.FromSeconds(9));
        Assert.All(nodes, id => Assert.Equal(State.Ready, _h.State.Get<Node>(id)!.Status.State));
        _h.OpenSession("returns", session);
        _h.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal([State.Ready, State.Down, State.Down], nodes.Select(id => _h.State.Get<Node>(id)!.Status.State));
    }

    // The restarting node is often the previous leader. Normally, a missing node gets less time once all the others have connected.
    [Fact]
    public void RestartingNode_AllOthersConnect_HasOneMinute()
    {
        Node node = TestObjects.Node("n1", State.Disconnected);
        node.Status.Message = StatusText.Create("any words", StatusReason.NodeRestarting);
        _h.State.Put(node);
        _h.State.Put(TestObjects.Node("n2", State.Ready));
        _h.Lead();
        _h.OpenSession("n2", _ids.NewId());

        _h.Advance(TimeSpan.FromSeconds(59));
        Assert.Equal(State.Disconnected, _h.State.Get<Node>("n1")!.Status.State);
        _h.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(State.Down, _h.State.Get<Node>("n1")!.Status.State);
    }
}
