// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using static Swarm.Api.Ext.ServedNodeChange.Types;
using static Swarm.Api.NodeStatus.Types;

namespace Swarm.Manager.Tests.Dispatching;

/// <summary>A follower serves nodes and reports only their changes to the leader.</summary>
public sealed class LeaderReportsTests
{
    private readonly DispatcherHarness _h = new();

    public LeaderReportsTests()
    {
        _h.Machine.CanServeAsFollower = true;
        for (int i = 0; i < 100; i++)
        {
            _h.State.Put(TestObjects.Node($"n{i}", State.Ready));
        }

        _h.Commit();
        OpenLink();
        Respond();
    }

    private ServedNodeChanges[] Reports => [.. _h.ToManagers.OfType<DispatcherOutput.Report>().Select(static r => r.Changes)];

    [Fact]
    public void ManySessions_ShareReports_AndHeartbeatsAreNotReported()
    {
        string[] sessions = [.. Enumerable.Range(0, 100).Select(i => _h.Register($"n{i}"))];
        Respond();
        Respond();
        for (int second = 0; second < 60; second++)
        {
            Assert.All(sessions, (session, i) => _h.Machine.OnHeartbeat($"n{i}", session, _h.Now));
            Wait(1);
        }

        Assert.Equal([1, 99], Reports.Select(static r => r.Changes.Count).Where(static count => count > 0));
        Assert.Empty(_h.Posted);
        Assert.Empty(_h.Closed);
    }

    [Fact]
    public void MissedHeartbeats_AreReported()
    {
        _h.Register("n1");

        Wait(15);

        Assert.Equal([Phase.Connected, Phase.Silent], Reports.SelectMany(static r => r.Changes).Select(static c => c.Phase));
    }

    [Fact]
    public void NewLeader_ReceivesTheConnectedSessionsAgain_AndNoStreamCloses()
    {
        _h.OpenSession("n1", description: new NodeDescription { Hostname = "one" });
        _h.Machine.OnHeartbeat("n1", _h.Sessions[0].Message.SessionId, _h.Now);
        _h.Machine.OnStreamClosed(_h.OpenSession("n2"), _h.Now);
        _h.Machine.OnLinkClosed();
        _h.Advance(TimeSpan.FromSeconds(3));

        OpenLink();
        Wait(10);

        ServedNodeChange change = Assert.Single(Reports.Last(static r => r.Changes.Count > 0).Changes);
        Assert.Equal(("n1", true, "one", "10.0.0.9"), (change.NodeId, change.IsNew, change.Description.Hostname, change.Status.Addr));
        Assert.Empty(_h.Closed);
    }

    [Fact]
    public void NewLeader_DoesNotReceiveASessionWithoutHeartbeats()
    {
        _h.Register("n1");
        Wait(3);
        _h.Machine.OnLinkClosed();

        OpenLink();

        Assert.Empty(Reports[^1].Changes);
        Assert.Equal(SwarmErrorCode.Aborted, Assert.Single(_h.Closed).Code);
    }

    [Fact]
    public void Session_WhileTheStateMayBeBehind_IsReportedBeforeItsFirstMessage()
    {
        _h.Machine.OpenSession(5, "n1", "", null, "10.0.0.9", _h.Now, mayBeBehind: true);
        _h.State.Put(_h.State.Get<Node>("n1")!.WithRole(NodeRole.Manager));
        _h.Commit();
        Assert.Equal("n1", Assert.Single(Reports[^1].Changes).NodeId);
        Assert.Empty(_h.Sessions);

        _h.Drain(5);

        Assert.Equal(NodeRole.Manager, Assert.Single(_h.Sessions).Message.Node.Role);
    }

    [Fact]
    public void BecomesLeaderAndFollowerAgain_KeepsItsSessionsForOnePeriod()
    {
        _h.Register("n1");
        _h.Lead();
        _h.Machine.StopLeading();
        _h.ExecuteOutputs();

        _h.Advance(TimeSpan.FromSeconds(4.9));
        Assert.Empty(_h.Closed);
        _h.Advance(TimeSpan.FromSeconds(0.1));

        Assert.Equal(SwarmErrorCode.NotLeader, Assert.Single(_h.Closed).Code);
    }

    [Fact]
    public void LeaderFailsJustBeforeTheNextReport_TheNextLeaderStillHasOnePeriod()
    {
        _h.Register("n1");
        Respond();

        _h.Advance(TimeSpan.FromSeconds(0.9 + 5));
        Assert.Empty(_h.Closed);
        _h.Advance(TimeSpan.FromSeconds(0.1));

        Assert.Equal(SwarmErrorCode.NotLeader, Assert.Single(_h.Closed).Code);
    }

    [Fact]
    public void LongPause_ClosesSessionsAndLink_AndReportsNoNodeAsSilent()
    {
        _h.Register("n1");
        Respond();

        _h.Pause(TimeSpan.FromMinutes(1));

        Assert.Single(_h.Closed);
        Assert.IsType<DispatcherOutput.CloseLink>(_h.ToManagers[^1]);
        Assert.DoesNotContain(Reports.SelectMany(static r => r.Changes), static c => c.Phase == Phase.Silent);
    }

    [Fact]
    public void StateStaysBehind_ServesNoNodes_UntilItHasCaughtUp()
    {
        _h.Register("n1");
        Wait(7, leaderIndex: 50, ownIndex: 49);
        OpenLink();
        Respond(leaderIndex: 60, ownIndex: 49);
        _h.OpenSession("n2");
        Assert.Equal((2, 0), (_h.Closed.Count, _h.Machine.ConnectedNodes));

        Wait(1, leaderIndex: 60, ownIndex: 50);
        _h.OpenSession("n2");

        Assert.Equal(1, _h.Machine.ConnectedNodes);
    }

    [Fact]
    public void Announcement_IsConfirmedWhenThisManagerSeesTheStoredStatus()
    {
        _h.Machine.OnNodeShutdown(7, "n1", _h.Register("n1"), _h.Now);
        Respond();
        Respond();
        Assert.Empty(_h.Responses);

        _h.State.Put(_h.State.Get<Node>("n1")!.WithStatus(Reports[^1].Changes[0].Status));
        _h.Commit();

        Assert.Null(_h.Responses[7]);
        Assert.True(_h.State.Get<Node>("n1")!.IsLeaving());
    }

    [Fact]
    public void NodeThatAnnouncedItsShutdownToAnotherManager_Returns_StaysLeaving()
    {
        string session = _h.Register("n1");
        Respond();
        _h.Machine.OnLinkResponse(new ServedNodeChangesResponse { MovedNodeIds = { "n1" } }, 0, _h.Now);
        _h.State.Put(
            _h.State.Get<Node>("n1")!
                .WithStatus(new NodeStatus { State = State.Disconnected, Message = StatusText.Create(StatusReason.NodeStopping) })
        );
        _h.Commit();

        _h.OpenSession("n1", session);
        Respond();

        ServedNodeChange last = Reports.SelectMany(static r => r.Changes).Last();
        Assert.Equal((Phase.Connected, StatusText.Create(StatusReason.NodeStopping)), (last.Phase, last.Status.Message));
    }

    [Fact]
    public void SwarmKitLeader_EndsTheSessions()
    {
        _h.Register("n1");

        _h.Machine.OnLinkRejected();
        _h.ExecuteOutputs();

        Assert.Equal(SwarmErrorCode.Aborted, Assert.Single(_h.Closed).Code);
    }

    [Fact]
    public void Writes_AreTheSameAtTheLeader()
    {
        DispatcherCommand.ForNodes[] commands =
        [
            new DispatcherCommand.WriteStatuses("manager", [new("n1", "t1", new ClusterTaskStatus { State = TaskState.Running }, 0, 0)]),
            new DispatcherCommand.RejectTask("manager", "t1", "the driver failed"),
            new DispatcherCommand.ReleaseVolumes("n1", ["v1", "v2"]),
        ];

        Assert.All(commands, static c => Assert.Equivalent(c, DispatcherCommand.ForNodes.FromRequest(c.ToRequest(), "manager")));
    }

    private void OpenLink()
    {
        _h.Machine.OnLinkOpened(_h.Now);
        _h.ExecuteOutputs();
    }

    private void Respond(ulong leaderIndex = 0, ulong ownIndex = 0)
    {
        _h.Machine.OnLinkResponse(new ServedNodeChangesResponse { Index = leaderIndex }, ownIndex, _h.Now);
        _h.ExecuteOutputs();
    }

    private void Wait(int seconds, ulong leaderIndex = 0, ulong ownIndex = 0)
    {
        for (int i = 0; i < seconds; i++)
        {
            _h.Advance(TimeSpan.FromSeconds(1));
            Respond(leaderIndex, ownIndex);
        }
    }
}
