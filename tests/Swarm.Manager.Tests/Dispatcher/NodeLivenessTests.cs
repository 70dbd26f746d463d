// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using static Swarm.Api.Ext.ServedNodeChange.Types;
using static Swarm.Api.NodeStatus.Types;

namespace Swarm.Manager.Tests.Dispatching;

/// <summary>The leader derives node status from its followers' reports.</summary>
public sealed class NodeLivenessTests
{
    private const long First = 1001;
    private const long Second = 1002;

    private readonly DispatcherHarness _h = new();

    public NodeLivenessTests()
    {
        _h.State.Put(TestObjects.Node("n1", State.Ready));
        _h.Lead();
        _h.Machine.OpenLink(First, "first", _h.Now);
        _h.Machine.OpenLink(Second, "second", _h.Now);
        Report(First, Connected());
    }

    private State Stored => _h.State.Get<Node>("n1")!.Status.State;

    [Fact]
    public void ServedNode_WithoutHeartbeatsAtTheLeader_StaysReadyUntilItsManagerReports()
    {
        Wait(600, First);
        Assert.Equal(State.Ready, Stored);

        Report(First, Silent());

        Assert.Equal((State.Down, 1L), (Stored, _h.Machine.LostNodes));
    }

    [Fact]
    public void MovedNode_FormerManagerClosesItsStream_AndItsReportsAreIgnored()
    {
        Report(Second, Connected());

        Assert.Equal(["n1"], Report(First, Silent()).MovedNodeIds);
        Assert.Empty(Report(First).MovedNodeIds);
        Assert.Equal(State.Ready, Stored);
    }

    [Fact]
    public void NodeOfTheLeader_ConnectsToAFollower_LosesItsStreamButNotItsStatus()
    {
        long stream = _h.OpenSession("n1");
        Assert.Equal(["n1"], Report(First).MovedNodeIds);

        Report(Second, Connected());
        Wait(60, Second);

        Assert.Contains(_h.Closed, closed => closed.Stream == stream && closed.Code == SwarmErrorCode.Aborted);
        Assert.Equal(State.Ready, Stored);
    }

    [Fact]
    public void LateReportOfAClosedSession_DoesNotTakeAConnectedNode()
    {
        Report(
            Second,
            new ServedNodeChange
            {
                NodeId = "n1",
                IsNew = true,
                Phase = Phase.Broken,
                Status = new() { State = State.Disconnected },
            }
        );

        Assert.Empty(Report(First).MovedNodeIds);
        Assert.Equal(State.Ready, Stored);
    }

    [Fact]
    public void LateReport_TakesANodeAndCallsItSilent_NodeHasTimeToReturn()
    {
        Report(Second, Connected());
        Report(Second, Silent());
        Assert.Equal(["n1"], Report(First).MovedNodeIds);

        Wait(14, First);
        Assert.Equal(State.Ready, Stored);
        Wait(1, First);
        Assert.Equal(State.Down, Stored);
    }

    [Theory]
    [InlineData(Phase.Connected, State.Disconnected)]
    [InlineData(Phase.Closed, State.Down)]
    public void LinkEnds_NodeHasAnnouncedItsShutdown_KeepsItsStatusAndIsNotLost(Phase phase, State state)
    {
        Report(
            First,
            new ServedNodeChange
            {
                NodeId = "n1",
                Phase = phase,
                Status = new() { State = state, Message = StatusText.Create(StatusReason.NodeStopping) },
            }
        );

        _h.Machine.OnStreamClosed(First, _h.Now);
        Wait(5, Second);
        Assert.Equal(state, Stored);
        Wait(60, Second);

        Assert.Equal(
            (State.Down, StatusText.Create(StatusReason.NodeStopping), 0L),
            (Stored, _h.State.Get<Node>("n1")!.Status.Message, _h.Machine.LostNodes)
        );
    }

    [Fact]
    public void SilentFollower_LosesItsLink_AndItsNodesHaveThreePeriods()
    {
        Wait(15, Second);
        Assert.Equal((First, State.Ready), (Assert.Single(_h.Closed).Stream, Stored));

        Wait(1, Second);

        Assert.Equal(State.Down, Stored);
    }

    [Fact]
    public void LinkEnds_AndTheFollowerReturns_WritesNothing()
    {
        ulong index = _h.State.View.Index;
        _h.Machine.OnStreamClosed(First, _h.Now);
        Wait(4, Second);
        _h.Machine.OpenLink(1003, "first", _h.Now);
        Report(1003, Connected());

        Wait(60, 1003);

        Assert.Equal(index, _h.State.View.Index);
    }

    [Fact]
    public void LinkEnds_AndTheFollowerHasEnded_ItsNodesAreDisconnected()
    {
        _h.Machine.OnStreamClosed(First, _h.Now);
        _h.ExecuteOutputs();
        DispatcherOutput.CheckManager check = Assert.Single(_h.ToManagers.OfType<DispatcherOutput.CheckManager>());

        _h.Machine.OnManagerExited(check.NodeIds, _h.Now);
        _h.ExecuteOutputs();

        Assert.Equal(("first", State.Disconnected), (check.ManagerId, Stored));
    }

    private static ServedNodeChange Connected() =>
        new()
        {
            NodeId = "n1",
            IsNew = true,
            Status = new() { State = State.Ready, Addr = "10.0.0.9" },
        };

    private static ServedNodeChange Silent() =>
        new()
        {
            NodeId = "n1",
            Phase = Phase.Silent,
            Status = new() { State = State.Down },
        };

    private ServedNodeChangesResponse Report(long link, params ServedNodeChange[] changes)
    {
        _h.Machine.OnReport(link, new ServedNodeChanges { Changes = { changes } }, _h.View.Index, _h.Now);
        _h.ExecuteOutputs();
        return _h.ToManagers.OfType<MachineOutput.Send<ServedNodeChangesResponse>>().Last().Message;
    }

    private void Wait(int seconds, long reportingLink)
    {
        for (int i = 0; i < seconds; i++)
        {
            _h.Advance(TimeSpan.FromSeconds(1));
            Report(reportingLink);
        }
    }
}
