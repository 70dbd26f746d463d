// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using static Swarm.Api.NodeStatus.Types;

namespace Swarm.Manager.Tests.Dispatching;

/// <summary>Tests when a closed connection means that a node's process has exited.</summary>
public sealed class ClosedConnectionsTests
{
    private static readonly string[] Nodes = ["manager", "n1", "n2", "n3", "containers"];

    private readonly DispatcherHarness _h = new();

    public ClosedConnectionsTests()
    {
        foreach (string id in Nodes)
        {
            Node node = TestObjects.Node(id, State.Ready);
            var runtime = new PluginDescription { Type = RuntimeNames.PluginType, Name = id == "containers" ? "docker" : "inproc" };
            node.Description = new NodeDescription
            {
                Hostname = id,
                Engine = new EngineDescription { Plugins = { runtime } },
            };
            _h.State.Put(node);
        }

        _h.Lead();
        Array.ForEach(Nodes, id => _h.Register(id));
    }

    private IEnumerable<string> Ended => Nodes.Where(id => _h.State.Get<Node>(id)!.HasExited());

    [Fact]
    public void Closed_NodeDoesNotReturn_HasEndedAfterOneSecond_AndIsDownAfterItsHeartbeats()
    {
        Close("n1");

        Advance(0.999);
        Assert.Empty(Ended);
        Advance(0.001);
        Assert.Equal(["n1"], Ended);
        Advance(14);
        Assert.Equal(State.Down, _h.State.Get<Node>("n1")!.Status.State);
    }

    [Theory]
    [InlineData("containers")]
    [InlineData("manager")]
    public void Closed_NodeWithoutWorkInsideOrThisManager_HasNotEnded(string node)
    {
        Close(node);

        Advance(10);

        Assert.Empty(Ended);
    }

    [Fact]
    public void Closed_AfterAnAnnouncedRestart_HasNotEnded()
    {
        _h.Machine.OnNodeRestart(1, "n1", SessionOf("n1").Message.SessionId, _h.Now);
        Close("n1");

        Advance(10);

        Assert.Empty(Ended);
    }

    [Fact]
    public void Closed_FollowerWithTheSessionsOfAllNodesDies_OnlyItsNodeHasEnded()
    {
        Close("n1", "n2", "n3", "containers");
        Advance(0.1);

        Array.ForEach(["n2", "n3", "containers"], id => _h.Register(id));
        Advance(1);

        Assert.Equal(["n1"], Ended);
    }

    [Fact]
    public void Firewall_ResetsAllConnections_AndTheNodesReturnSlowly_NoneHasEnded()
    {
        Close(Nodes);

        foreach (string node in Nodes)
        {
            Advance(0.9);
            Assert.Empty(Ended);
            _h.Register(node);
        }
    }

    [Fact]
    public void Firewall_RejectsMostNodesForSeconds_NoneHasEnded_AlsoNotTheLast()
    {
        Close("n1", "n2", "n3");
        Advance(3);

        _h.Register("n1");
        _h.Register("n2");
        Advance(8);

        Assert.Empty(Ended);
    }

    [Fact]
    public void ManagerIsPaused_AfterAConnectionClosed_TheSecondStartsAgain()
    {
        Close("n1");
        Advance(0.8);

        _h.State.Now += TimeSpan.FromSeconds(3);
        Advance(0.999);
        Assert.Empty(Ended);
        Advance(0.001);
        Assert.Equal(["n1"], Ended);
    }

    // The node got no response and closed the connection itself. It may not retry for several seconds.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void ManagerIsPaused_AndThenFindsAClosedConnection_NodeHasNotEnded(bool isHeartbeatReceived)
    {
        string session = SessionOf("n1").Message.SessionId;
        _h.Machine.OnHeartbeat("n1", session, _h.Now);
        _h.State.Now += TimeSpan.FromSeconds(10);
        if (isHeartbeatReceived)
        {
            _h.Machine.OnHeartbeat("n1", session, _h.Now);
        }

        Close("n1");
        Advance(3);

        Assert.Empty(Ended);
    }

    [Fact]
    public void NewLeader_FormerLeaderHasEnded_JudgesOnlyThatNode()
    {
        Close("n3");
        _h.Lead();
        _h.Register("manager");

        _h.Machine.OnFormerLeaderExited("n1", _h.Now);
        _h.Machine.OnFormerLeaderExited("manager", _h.Now);
        Advance(1);
        Assert.Equal(["n1"], Ended);
        Advance(10);
        Assert.Equal(["n1"], Ended);
    }

    [Fact]
    public void NodeReturns_GetsItsAssignmentsOnlyAfterItsStatusIsWritten()
    {
        Close("n1");
        Advance(1);
        _h.AutoCommit = false;

        _h.OpenAssignments("n1", _h.Register("n1"));
        Assert.Empty(_h.Assignments);
        _h.CommitPost();

        Assert.Single(_h.Assignments);
    }

    private (long Stream, SessionMessage Message) SessionOf(string node) => _h.Sessions.Last(sent => sent.Message.Node.Id == node);

    private void Advance(double seconds) => _h.Advance(TimeSpan.FromMilliseconds(Math.Round(seconds * 1000)));

    private void Close(params string[] nodes)
    {
        foreach (string node in nodes)
        {
            _h.Machine.OnStreamClosed(SessionOf(node).Stream, _h.Now);
            _h.ExecuteOutputs();
        }
    }
}
