// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Testing;

namespace Swarm.Manager.Tests.Dispatching;

public sealed class NodeSessionsTests
{
    private readonly TestState _state = new();
    private readonly DispatcherOutputs _outputs = new();
    private readonly NodeSessions _sessions;

    public NodeSessionsTests()
    {
        var options = new DispatcherOptions { MaxRegistrations = 2, RegistrationWindow = TimeSpan.FromSeconds(8) };
        _sessions = new NodeSessions(options, new SeededIdGenerator(new SeededRandom(1)), _outputs);
        _state.Put(TestObjects.Node("n1"));
    }

    [Fact]
    public void Open_SessionOfTheNode_ContinuesIt()
    {
        string id = Open(1, "", isNew: true).Id;

        Assert.Equal(id, Open(2, id, isNew: false).Id);

        Assert.Equal((1L, "node must disconnect"), Closed());
        Assert.Same(_sessions.Check("n1", id), _sessions.OnStreamClosed(2));
        Assert.Null(_sessions.OnStreamClosed(1));
    }

    [Fact]
    public void Open_OtherSession_IsRegisteredAgainWithinLimits()
    {
        Open(1, "", isNew: true);
        string id = Open(2, "other", isNew: true).Id;

        SwarmException e = Assert.Throws<SwarmException>(() =>
            _sessions.Open(3, _state.Get<Node>("n1")!, "", _state.Now + TimeSpan.FromSeconds(7.9), out _)
        );
        Assert.Equal((SwarmErrorCode.Unavailable, id), (e.Code, _sessions.Check("n1", id).Id));
        _sessions.Open(4, _state.Get<Node>("n1")!, "", _state.Now + TimeSpan.FromSeconds(8), out bool isNew);

        Assert.True(isNew);
        Assert.Equal("session invalid", Assert.Throws<SwarmException>(() => _sessions.Check("n1", id)).Message);
    }

    [Fact]
    public void Expire_NodeMustRegisterAgain()
    {
        string id = Open(1, "", isNew: true).Id;

        Assert.Equal("", _sessions.Expire("n1").Id);

        Assert.Equal((1L, "node must disconnect"), Closed());
        Assert.Equal("node not registered", Assert.Throws<SwarmException>(() => _sessions.Check("n1", id)).Message);
        Open(2, id, isNew: true);
    }

    [Fact]
    public void Refresh_SlowNode_GetsOneMessageWithTheLatestContent()
    {
        Open(1, "", isNew: true);
        _sessions.Refresh("n1", _state.View);
        _sessions.SetManagers([new WeightedPeer { Weight = 1 }]);
        _sessions.RefreshAll(_state.View);
        _sessions.SetManagers([new WeightedPeer { Weight = 2 }]);
        _sessions.RefreshAll(_state.View);
        Assert.Empty(Sent().Managers);

        _sessions.OnDrained(1, _state.View);
        Assert.Equal(2, Assert.Single(Sent().Managers).Weight);
        _sessions.OnDrained(1, _state.View);
        Assert.Empty(_outputs.Take());
    }

    [Fact]
    public void SetCluster_TellsWhetherNodesMustKnow()
    {
        Cluster cluster = TestObjects.Cluster();

        Assert.True(_sessions.SetCluster(cluster));
        Assert.False(_sessions.SetCluster(cluster.WithSubnetSize(25)));
        Assert.True(_sessions.SetCluster(cluster.WithNetworkBootstrapKeys([new EncryptionKey { Subsystem = "networking:gossip" }])));
    }

    [Theory]
    [InlineData(SwarmErrorCode.Aborted)]
    [InlineData(SwarmErrorCode.NotFound)]
    [InlineData(SwarmErrorCode.NotLeader)]
    public void Announcement_SessionEnds_Fails(SwarmErrorCode expected)
    {
        Open(1, "", isNew: true).Announcements.Add(77);
        switch (expected)
        {
            case SwarmErrorCode.Aborted:
                Open(2, "", isNew: true);
                break;
            case SwarmErrorCode.NotFound:
                _sessions.Remove("n1");
                break;
            default:
                _sessions.Clear(LeaderErrors.NotLeader());
                break;
        }

        MachineOutput.Respond response = Assert.Single(_outputs.Take().OfType<MachineOutput.Respond>());
        Assert.Equal((77L, expected), (response.Request, response.Error!.Code));
    }

    private NodeSession Open(long stream, string sessionId, bool isNew)
    {
        NodeSession session = _sessions.Open(stream, _state.Get<Node>("n1")!, sessionId, _state.Now, out bool found);
        Assert.Equal(isNew, found);
        return session;
    }

    private SessionMessage Sent() => Assert.IsType<MachineOutput.Send<SessionMessage>>(Assert.Single(_outputs.Take())).Message;

    private (long Stream, string Reason) Closed()
    {
        MachineOutput.CloseStream closed = Assert.IsType<MachineOutput.CloseStream>(Assert.Single(_outputs.Take()));
        return (closed.Stream, closed.Reason!.Message);
    }
}
