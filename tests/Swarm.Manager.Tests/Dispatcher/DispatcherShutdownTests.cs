// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using static Swarm.Api.NodeStatus.Types;

namespace Swarm.Manager.Tests.Dispatching;

/// <summary>Tests nodes that announce their shutdown.</summary>
public sealed class DispatcherShutdownTests
{
    private const long Call = 77;
    private readonly DispatcherHarness _h = new();

    public DispatcherShutdownTests() => _h.State.Put(TestObjects.Node("n1"));

    [Fact]
    public void Shutdown_NodeIsDisconnected_ResponseFollowsTheWrite()
    {
        (_, string session) = Lead();
        _h.AutoCommit = false;

        Announce(session);
        Assert.Empty(_h.Responses);
        _h.CommitPost();

        Assert.Null(_h.Responses[Call]);
        Assert.True(Stored.IsLeaving());
        Assert.Equal(NodeSpec.Types.Availability.Active, Stored.Spec?.Availability ?? NodeSpec.Types.Availability.Active);
    }

    [Fact]
    public void Shutdown_SessionEnds_NodeIsDownImmediatelyWithTheReason()
    {
        (long stream, string session) = Lead();
        Announce(session);

        _h.Machine.OnStreamClosed(stream, _h.Now);
        _h.ExecuteOutputs();
        Assert.Equal((State.Down, StatusText.Create(StatusReason.NodeStopping)), (Stored.Status.State, Stored.Status.Message));
        _h.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal((State.Down, StatusText.Create(StatusReason.NodeStopping)), (Stored.Status.State, Stored.Status.Message));
    }

    [Fact]
    public void Shutdown_SameSessionOpenedAgain_NodeStaysDisconnected()
    {
        (long stream, string session) = Lead();
        Announce(session);
        _h.Machine.OnStreamClosed(stream, _h.Now);
        _h.ExecuteOutputs();

        _h.OpenSession("n1", session);

        Assert.True(Stored.IsLeaving());
    }

    [Fact]
    public void Shutdown_NewSession_NodeIsReady()
    {
        (long stream, string session) = Lead();
        Announce(session);
        _h.Machine.OnStreamClosed(stream, _h.Now);
        _h.ExecuteOutputs();

        long second = _h.OpenSession("n1");
        Assert.Equal((State.Ready, ""), (Stored.Status.State, Stored.Status.Message));
        _h.Machine.OnStreamClosed(second, _h.Now);
        _h.ExecuteOutputs();
        Assert.Equal(State.Disconnected, Stored.Status.State);
        Assert.False(Stored.IsLeaving());
    }

    [Fact]
    public void Shutdown_NoHeartbeats_NodeIsDown()
    {
        (_, string session) = Lead();
        Announce(session);
        _h.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal((State.Down, StatusText.Create(StatusReason.NodeStopping)), (Stored.Status.State, Stored.Status.Message));
    }

    [Fact]
    public void Shutdown_WrongSession_IsRejected()
    {
        Lead();
        Assert.Equal(
            "session invalid",
            Assert.Throws<SwarmException>(() => _h.Machine.OnNodeShutdown(Call, "n1", "other", _h.Now)).Message
        );
        Assert.Equal(
            SwarmErrorCode.NotFound,
            Assert.Throws<SwarmException>(() => _h.Machine.OnNodeShutdown(Call, "n2", "other", _h.Now)).Code
        );
        Assert.Equal(State.Ready, Stored.Status.State);
    }

    [Theory]
    [InlineData("leadership")]
    [InlineData("session")]
    [InlineData("node")]
    public void Shutdown_CanceledBeforeTheWrite_Fails(string by)
    {
        (_, string session) = Lead();
        _h.AutoCommit = false;
        Announce(session);
        switch (by)
        {
            case "leadership":
                _h.Machine.StopLeading();
                _h.ExecuteOutputs();
                break;
            case "session":
                _h.OpenSession("n1");
                break;
            default:
                _h.State.Remove<Node>("n1");
                _h.Commit();
                break;
        }

        Assert.NotNull(_h.Responses[Call]);
    }

    // The session closes, the node sends one last heartbeat, and it then stays away for more than three heartbeat periods.
    [Fact]
    public void Restart_NodeIsAwayForAMinute_IsDownOnlyThen()
    {
        (long stream, string session) = Lead();
        _h.AutoCommit = false;
        AnnounceRestart(session);
        Assert.Empty(_h.Responses);
        _h.AutoCommit = true;
        _h.CommitPost();
        Assert.Null(_h.Responses[Call]);

        _h.Machine.OnHeartbeat("n1", session, _h.Now);
        _h.Machine.OnStreamClosed(stream, _h.Now);
        _h.ExecuteOutputs();
        _h.Advance(TimeSpan.FromSeconds(59));
        Assert.Equal((State.Disconnected, StatusText.Create(StatusReason.NodeRestarting)), (Stored.Status.State, Stored.Status.Message));
        Assert.False(Stored.IsLeaving());

        _h.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal((State.Down, "heartbeat failure"), (Stored.Status.State, Stored.Status.Message));
    }

    [Fact]
    public void Restart_LongHeartbeatPeriod_NodeHasAtLeastTheUsualTime()
    {
        Cluster cluster = TestObjects.Cluster();
        cluster.Spec.Dispatcher = new DispatcherConfig { HeartbeatPeriod = Duration.FromTimeSpan(TimeSpan.FromMinutes(1)) };
        _h.State.Put(cluster);
        (_, string session) = Lead();
        AnnounceRestart(session);

        _h.Advance(TimeSpan.FromSeconds(179));
        Assert.Equal(State.Disconnected, Stored.Status.State);
        _h.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(State.Down, Stored.Status.State);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Restart_NodeReturns_IsReadyAndHasTheUsualTimeAgain(bool isSameSession)
    {
        (_, string session) = Lead();
        AnnounceRestart(session);

        _h.OpenSession("n1", isSameSession ? session : "");
        Assert.Equal((State.Ready, ""), (Stored.Status.State, Stored.Status.Message));
        _h.Advance(TimeSpan.FromSeconds(15));
        Assert.Equal(State.Down, Stored.Status.State);
    }

    private Node Stored => _h.State.Get<Node>("n1")!;

    private (long Stream, string Session) Lead()
    {
        _h.Lead();
        long stream = _h.OpenSession("n1");
        return (stream, _h.Sessions[^1].Message.SessionId);
    }

    private void Announce(string session)
    {
        _h.Machine.OnNodeShutdown(Call, "n1", session, _h.Now);
        _h.ExecuteOutputs();
    }

    private void AnnounceRestart(string session)
    {
        _h.Machine.OnNodeRestart(Call, "n1", session, _h.Now);
        _h.ExecuteOutputs();
    }
}
