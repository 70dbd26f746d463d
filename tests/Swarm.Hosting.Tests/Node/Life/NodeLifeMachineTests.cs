// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Hosting.Life;
using Swarm.Manager;
using Swarm.Raft.Storage;

namespace Swarm.Hosting.Tests.Life;

/// <summary>Tests the decisions about the life of a node, without a node.</summary>
public sealed class NodeLifeMachineTests
{
    private static readonly SwarmException Rejected = new(SwarmErrorCode.FailedPrecondition, "rejected");
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(60);
    private readonly NodeLifeMachine _machine = new(StartTimeout);
    private DateTimeOffset _now = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    // A manager part starts from its own log, so its start does not show that the other managers accept the node.
    [Fact]
    public void RemovedNode_RejectedWhileItsManagerStarts_IsReportedOnce()
    {
        List<NodeLifeOutput> outputs = [];
        var manager = new ManagerLifeMachine(NodeRole.Manager, hasData: true, requestsNewLog: false, outputs);

        manager.Advance(DateTimeOffset.UnixEpoch);
        manager.Process(new NodeLifeInput.NodeRejected(), DateTimeOffset.UnixEpoch);
        manager.OnStarted(isNews: false, DateTimeOffset.UnixEpoch);
        manager.Process(new NodeLifeInput.NodeRejected(), DateTimeOffset.UnixEpoch);

        Assert.Single(outputs.OfType<NodeLifeOutput.NodeRemoved>());
    }

    [Fact]
    public void KnownManager_AgentStartsWithTheManagerPart_AndTheStartDoesNotWaitForeverForALeader()
    {
        Step<NodeLifeOutput.LoadIdentity>(new NodeLifeInput.Enter(EntryKind.None));
        IReadOnlyList<NodeLifeOutput> outputs = _machine.Step(
            new NodeLifeInput.Entered(IdentityOrigin.LoadedAsMember, NodeRole.Manager, HasManagerData: true),
            _now
        );
        Assert.Equal(
            [new NodeLifeOutput.StartRenewal(), new NodeLifeOutput.StartManager(), new NodeLifeOutput.StartAgent(IsAlone: false)],
            outputs
        );

        Assert.Empty(_machine.Step(new NodeLifeInput.AgentStarted(), _now));
        Assert.Equal(_now + StartTimeout, _machine.NextDue);
        _now += StartTimeout;

        Assert.Null(EndCall(UserCall.Enter, new NodeLifeInput.Ticked()).Error);
        Assert.Equal((SwarmNodePhase.Running, SwarmNodeState.Manager), (_machine.Phase, _machine.State));
        Assert.True(Step<NodeLifeOutput.ManagerWorks>(new NodeLifeInput.ManagerStarted()).IsNews);
    }

    [Fact]
    public void DemotedWhileTheManagerPartStarts_StartIsCancelled_AndTheNodeIsAWorker()
    {
        EnterAsManager();
        _machine.Step(new NodeLifeInput.AgentStarted(), _now);

        Assert.Equal(
            [new NodeLifeOutput.CancelManagerStart(), new NodeLifeOutput.CallEnded(UserCall.Enter, null)],
            _machine.Step(new NodeLifeInput.CertificateRenewed(NodeRole.Worker), _now)
        );
        Step<NodeLifeOutput.DeleteManagerData>(new NodeLifeInput.ManagerFailed(new OperationCanceledException(), KnowsOthers: true));

        Assert.Equal([new NodeLifeOutput.ManagerEnded(IsWorker: true)], _machine.Step(new NodeLifeInput.ManagerDataDeleted(), _now));
        Assert.Equal(SwarmNodeState.Worker, _machine.State);
    }

    [Fact]
    public void NewManager_RejectedByTheOthers_FailsTheStart_AndLeavesNothing()
    {
        _machine.Step(new NodeLifeInput.Enter(EntryKind.Join), _now);
        Assert.Equal(EntryKind.Join, Step<NodeLifeOutput.CreateIdentity>(new NodeLifeInput.NoIdentity()).Kind);
        Assert.Equal(SwarmNodeState.Joining, _machine.State);
        Assert.Equal(
            [new NodeLifeOutput.StartRenewal(), new NodeLifeOutput.StartManager()],
            _machine.Step(new NodeLifeInput.Entered(IdentityOrigin.Joined, NodeRole.Manager), _now)
        );

        Assert.Equal(
            [new NodeLifeOutput.CancelAll(), new NodeLifeOutput.DeleteIdentity(), new NodeLifeOutput.Close(DeletesState: false)],
            _machine.Step(new NodeLifeInput.ManagerFailed(Rejected, KnowsOthers: true), _now)
        );
        Assert.Same(Rejected, EndCall(UserCall.Enter, new NodeLifeInput.Closed()).Error);
        Assert.Equal((SwarmNodeState.NoCluster, true), (_machine.State, _machine.CanEnter));
    }

    [Fact]
    public void KnownManager_ThatNobodyAccepts_ContinuesAsAWorker_IfThereAreOthers()
    {
        _machine.Step(new NodeLifeInput.Enter(EntryKind.None), _now);
        _machine.Step(new NodeLifeInput.Entered(IdentityOrigin.Loaded, NodeRole.Manager, HasManagerData: false), _now);
        _machine.Step(new NodeLifeInput.AgentStarted(), _now);

        IReadOnlyList<NodeLifeOutput> outputs = _machine.Step(new NodeLifeInput.ManagerFailed(Rejected, KnowsOthers: true), _now);

        Assert.Equal(
            [
                new NodeLifeOutput.ManagerFailed(Rejected, TimeSpan.FromSeconds(1), WasRunning: false),
                new NodeLifeOutput.CallEnded(UserCall.Enter, null),
            ],
            outputs
        );
        _now += TimeSpan.FromSeconds(1);
        Step<NodeLifeOutput.StartManager>(new NodeLifeInput.Ticked());
    }

    [Fact]
    public void PortInUse_AtTheStartOfAKnownManager_FailsTheStart()
    {
        EnterAsManager();
        _machine.Step(new NodeLifeInput.AgentStarted(), _now);

        Assert.Equal(
            [new NodeLifeOutput.CancelAll(), new NodeLifeOutput.StopAgent(EndTasks: false)],
            _machine.Step(new NodeLifeInput.ManagerFailed(Rejected, KnowsOthers: true), _now)
        );
        Step<NodeLifeOutput.Close>(new NodeLifeInput.AgentStopped());
        EndCall(UserCall.Enter, new NodeLifeInput.Closed());
        Assert.Equal(SwarmNodeState.Failed, _machine.State);
    }

    [Fact]
    public void Locked_NeedsAnotherEntry_OrCanLeaveOnlyWithForce()
    {
        var reason = new ManagerLockedException("/manager-keys", isKeyWrong: false);
        var locked = new SwarmException(SwarmErrorCode.FailedPrecondition, "locked", reason);
        _machine.Step(new NodeLifeInput.Enter(EntryKind.None), _now);
        _machine.Step(new NodeLifeInput.EntryFailed(locked), _now);
        _machine.Step(new NodeLifeInput.Closed(), _now);
        Assert.Equal((SwarmNodeState.Locked, true), (_machine.State, _machine.CanEnter));

        Assert.IsType<SwarmException>(EndCall(UserCall.Leave, new NodeLifeInput.Leave(Force: false)).Error);
        Assert.Equal(
            [new NodeLifeOutput.CancelAll(), new NodeLifeOutput.Close(DeletesState: true)],
            _machine.Step(new NodeLifeInput.Leave(Force: true), _now)
        );
        Assert.Null(EndCall(UserCall.Leave, new NodeLifeInput.Closed()).Error);
        Assert.Equal(SwarmNodeState.NoCluster, _machine.State);
    }

    [Fact]
    public void UnlockedManager_StartIsCancelled_IsLockedAgain()
    {
        _machine.Step(new NodeLifeInput.Enter(EntryKind.None), _now);
        _machine.Step(new NodeLifeInput.EntryFailed(new ManagerLockedException("/manager-keys", isKeyWrong: false)), _now);
        _machine.Step(new NodeLifeInput.Closed(), _now);

        EnterAsManager();
        _machine.Step(new NodeLifeInput.Cancel(UserCall.Enter), _now);
        _machine.Step(new NodeLifeInput.AgentFailed(new OperationCanceledException()), _now);
        Step<NodeLifeOutput.Close>(new NodeLifeInput.ManagerFailed(new OperationCanceledException(), KnowsOthers: true));

        Assert.IsType<OperationCanceledException>(EndCall(UserCall.Enter, new NodeLifeInput.Closed()).Error);
        Assert.Equal((SwarmNodeState.Locked, true), (_machine.State, _machine.CanEnter));
    }

    [Fact]
    public void RunningManager_Pauses_AndEntersItsClusterAgain()
    {
        EnterAsManager();
        _machine.Step(new NodeLifeInput.AgentStarted(), _now);
        _machine.Step(new NodeLifeInput.ManagerStarted(), _now);

        Assert.Equal(
            [new NodeLifeOutput.CancelAll(), new NodeLifeOutput.StopAgent(EndTasks: false)],
            _machine.Step(new NodeLifeInput.Pause(), _now)
        );
        Assert.Empty(_machine.Step(new NodeLifeInput.Pause(), _now));
        Step<NodeLifeOutput.StopManager>(new NodeLifeInput.AgentStopped());
        Assert.False(Step<NodeLifeOutput.Close>(new NodeLifeInput.ManagerStopped()).DeletesState);

        Assert.Null(EndCall(UserCall.Pause, new NodeLifeInput.Closed()).Error);
        Assert.Equal((SwarmNodeState.Manager, true), (_machine.State, _machine.CanEnter));
        Step<NodeLifeOutput.LoadIdentity>(new NodeLifeInput.Enter(EntryKind.None) { ForcesNewCluster = true });
    }

    [Fact]
    public void JoinedNode_StartIsCancelled_CanLeaveWithForce()
    {
        _machine.Step(new NodeLifeInput.Enter(EntryKind.Join), _now);
        _machine.Step(new NodeLifeInput.NoIdentity(), _now);
        _machine.Step(new NodeLifeInput.Entered(IdentityOrigin.Joined, NodeRole.Worker), _now);
        _machine.Step(new NodeLifeInput.Cancel(UserCall.Enter), _now);
        Step<NodeLifeOutput.Close>(new NodeLifeInput.AgentFailed(new OperationCanceledException()));
        EndCall(UserCall.Enter, new NodeLifeInput.Closed());
        Assert.Equal(SwarmNodeState.Failed, _machine.State);

        _machine.Step(new NodeLifeInput.Leave(Force: true), _now);

        Assert.Null(EndCall(UserCall.Leave, new NodeLifeInput.Closed()).Error);
        Assert.Equal((SwarmNodeState.NoCluster, true), (_machine.State, _machine.CanEnter));
    }

    [Fact]
    public void Leave_DemotionStopsTheManagerBeforeItsResponse_Continues()
    {
        EnterAsManager();
        _machine.Step(new NodeLifeInput.ManagerStarted(), _now);
        _machine.Step(new NodeLifeInput.AgentStarted(), _now);
        Step<NodeLifeOutput.Demote>(new NodeLifeInput.Leave(Force: false));
        _machine.Step(new NodeLifeInput.MemberRemoved(WithNode: false), _now);

        var closed = new SwarmException(SwarmErrorCode.Aborted, "the connection was closed");
        Assert.Empty(_machine.Step(new NodeLifeInput.DemotionFailed(closed), _now));

        _machine.Step(new NodeLifeInput.ManagerStopped(), _now);
        _machine.Step(new NodeLifeInput.ManagerDataDeleted(), _now);
        Assert.Contains(
            new NodeLifeOutput.StopAgent(EndTasks: true),
            _machine.Step(new NodeLifeInput.CertificateRenewed(NodeRole.Worker), _now)
        );
    }

    [Fact]
    public void Leave_DemotesAManagerFirst_AndARejectedDemotionChangesNothing()
    {
        EnterAsManager();
        _machine.Step(new NodeLifeInput.ManagerStarted(), _now);
        _machine.Step(new NodeLifeInput.AgentStarted(), _now);

        Step<NodeLifeOutput.Demote>(new NodeLifeInput.Leave(Force: false));
        Assert.Equal(SwarmNodeState.Leaving, _machine.State);
        Assert.Same(Rejected, EndCall(UserCall.Leave, new NodeLifeInput.DemotionFailed(Rejected)).Error);
        Assert.Equal((SwarmNodePhase.Running, SwarmNodeState.Manager), (_machine.Phase, _machine.State));

        Step<NodeLifeOutput.Demote>(new NodeLifeInput.Leave(Force: false));
        Step<NodeLifeOutput.StopManager>(new NodeLifeInput.CertificateRenewed(NodeRole.Worker));
        Step<NodeLifeOutput.DeleteManagerData>(new NodeLifeInput.ManagerStopped());
        IReadOnlyList<NodeLifeOutput> outputs = _machine.Step(new NodeLifeInput.ManagerDataDeleted(), _now);
        Assert.Equal(
            [new NodeLifeOutput.ManagerEnded(true), new NodeLifeOutput.CancelAll(), new NodeLifeOutput.StopAgent(EndTasks: true)],
            outputs
        );
        Assert.Equal(new NodeLifeOutput.Close(DeletesState: true), Step<NodeLifeOutput.Close>(new NodeLifeInput.AgentStopped()));
    }

    [Fact]
    public void DiskFull_StopsTheManagerPart_AndStartsItAgainAfterADelay()
    {
        EnterAsManager();
        _machine.Step(new NodeLifeInput.ManagerStarted(), _now);
        _machine.Step(new NodeLifeInput.AgentStarted(), _now);
        var full = new LogIOException(DiskOperation.Write, "/raft/1.log", 4096, "No space left on device", 28);

        Assert.Equal(
            [new NodeLifeOutput.ManagerFailed(full, TimeSpan.FromSeconds(1), WasRunning: true), new NodeLifeOutput.StopManager()],
            _machine.Step(new NodeLifeInput.ManagerLogFailed(full), _now)
        );
        Assert.Empty(_machine.Step(new NodeLifeInput.ManagerStopped(), _now));
        Assert.Equal(_now + TimeSpan.FromSeconds(1), _machine.NextDue);
        _now += TimeSpan.FromSeconds(1);
        Step<NodeLifeOutput.StartManager>(new NodeLifeInput.Ticked());
    }

    [Fact]
    public void WithPeers_OneManagerSaysRemoved_AnotherAcceptsTheNode_NothingIsDeleted()
    {
        RunWithPeers();
        Step<NodeLifeOutput.NodeRemoved>(new NodeLifeInput.NodeRejected());
        _now += ManagerLifeMachine.RemovalWait / 2;

        Assert.Empty(_machine.Step(new NodeLifeInput.SessionOpened(), _now));

        Assert.Null(_machine.NextDue);
        Assert.Equal(SwarmNodeState.Manager, _machine.State);
    }

    [Fact]
    public void WithPeers_NoManagerAcceptsARemovedNode_JoinsAsANewNode()
    {
        RunWithPeers();
        Step<NodeLifeOutput.NodeRemoved>(new NodeLifeInput.NodeRejected());
        Assert.Equal(_now + ManagerLifeMachine.RemovalWait, _machine.NextDue);
        _now += ManagerLifeMachine.RemovalWait;

        Assert.Contains(new NodeLifeOutput.StopAgent(EndTasks: true), _machine.Step(new NodeLifeInput.Ticked(), _now));

        Assert.Equal(new NodeLifeOutput.Close(DeletesState: true), StopParts());
        Assert.Contains(new NodeLifeOutput.LoadIdentity(), _machine.Step(new NodeLifeInput.Closed(), _now));
        Assert.Equal(EntryKind.Join, Step<NodeLifeOutput.CreateIdentity>(new NodeLifeInput.NoIdentity()).Kind);
    }

    [Fact]
    public void WithPeers_RemovedAfterItsAddressHasChanged_StaysAway()
    {
        RunWithPeers();
        _machine.Step(new NodeLifeInput.SessionOpened(), _now);
        _machine.Step(new NodeLifeInput.AddressChanged(), _now);
        Assert.Equal(new NodeLifeOutput.Close(DeletesState: false), StopParts());
        _machine.Step(new NodeLifeInput.Closed(), _now);
        _machine.Step(new NodeLifeInput.Entered(IdentityOrigin.LoadedAsMember, NodeRole.Manager, HasManagerData: true), _now);
        StartParts();

        Step<NodeLifeOutput.NodeRemoved>(new NodeLifeInput.NodeRejected());

        Assert.Null(_machine.NextDue);
        Assert.Equal(SwarmNodeState.Removed, _machine.State);
    }

    [Fact]
    public void AddressChanged_TheSecondEntryFails_TheNodeSaysSo()
    {
        RunWithPeers();
        _machine.Step(new NodeLifeInput.AddressChanged(), _now);
        StopParts();
        _machine.Step(new NodeLifeInput.Closed(), _now);

        _machine.Step(new NodeLifeInput.EntryFailed(Rejected), _now);

        Assert.Same(Rejected, EndCall(UserCall.Enter, new NodeLifeInput.Closed()).Error);
        Assert.Equal((SwarmNodePhase.Stopped, SwarmNodeState.Failed), (_machine.Phase, _machine.State));
    }

    [Fact]
    public void CopyFound_TheUserCancelsTheStart_TheNodeDoesNotEnterAgain()
    {
        EnterAsManager(hasPeers: true);
        _machine.Step(new NodeLifeInput.CopyFound(), _now);
        _machine.Step(new NodeLifeInput.Cancel(UserCall.Enter), _now);
        StartParts();
        StopParts();

        Assert.IsType<OperationCanceledException>(EndCall(UserCall.Enter, new NodeLifeInput.Closed()).Error);
        Assert.True(_machine.CanEnter);
    }

    [Fact]
    public void LogUnusable_RequestsTheDemotion_UntilALeaderAcceptsIt()
    {
        RunWithPeers();
        _machine.Step(new NodeLifeInput.ManagerLogFailed(new LogCorruptedException("/raft/1.log", 0, "a record is damaged")), _now);
        _machine.Step(new NodeLifeInput.ManagerStopped(), _now);
        _now = _machine.NextDue!.Value;
        Step<NodeLifeOutput.RequestNewLog>(new NodeLifeInput.Ticked());

        Assert.Same(Rejected, Step<NodeLifeOutput.NewLogRejected>(new NodeLifeInput.NewLogRejected(Rejected)).Error);
        _now = _machine.NextDue!.Value;
        Step<NodeLifeOutput.RequestNewLog>(new NodeLifeInput.Ticked());

        Assert.Null(_machine.NextDue);
        Step<NodeLifeOutput.DeleteManagerData>(new NodeLifeInput.CertificateRenewed(NodeRole.Worker));
    }

    [Fact]
    public void NewManager_TheOthersDoNotRespondInTime_TheStartSucceeds_AndTheManagerPartTriesAgain()
    {
        _machine.Step(new NodeLifeInput.Enter(EntryKind.Join) { WaitsForCluster = true }, _now);
        _machine.Step(new NodeLifeInput.NoIdentity(), _now);
        _machine.Step(new NodeLifeInput.Entered(IdentityOrigin.Joined, NodeRole.Manager), _now);
        var late = new SwarmException(SwarmErrorCode.DeadlineExceeded, "the cluster has no leader");

        Assert.Contains(
            new NodeLifeOutput.StartAgent(IsAlone: false),
            _machine.Step(new NodeLifeInput.ManagerFailed(late, KnowsOthers: true), _now)
        );

        Assert.Null(EndCall(UserCall.Enter, new NodeLifeInput.AgentStarted()).Error);
        _now = _machine.NextDue!.Value;
        Step<NodeLifeOutput.StartManager>(new NodeLifeInput.Ticked());
    }

    [Fact]
    public void RejectedAsCopy_DeletesTheState_OnlyIfItLasts()
    {
        RunWithPeers();
        Assert.Empty(_machine.Step(new NodeLifeInput.RejectedAsCopy(), _now));
        _machine.Step(new NodeLifeInput.SessionOpened(), _now);
        _now += NodeLifeMachine.CopyWait;
        Assert.Empty(_machine.Step(new NodeLifeInput.RejectedAsCopy(), _now));

        _now += NodeLifeMachine.CopyWait;

        Assert.Contains(new NodeLifeOutput.StopAgent(EndTasks: true), _machine.Step(new NodeLifeInput.RejectedAsCopy(), _now));
    }

    private void RunWithPeers()
    {
        EnterAsManager(hasPeers: true);
        StartParts();
    }

    private void StartParts()
    {
        _machine.Step(new NodeLifeInput.ManagerStarted(), _now);
        _machine.Step(new NodeLifeInput.AgentStarted(), _now);
    }

    private NodeLifeOutput.Close StopParts()
    {
        Step<NodeLifeOutput.StopManager>(new NodeLifeInput.AgentStopped());
        return Step<NodeLifeOutput.Close>(new NodeLifeInput.ManagerStopped());
    }

    private void EnterAsManager(bool hasPeers = false)
    {
        _machine.Step(new NodeLifeInput.Enter(EntryKind.None) { JoinsAgain = hasPeers, LeaderSelectsManagers = hasPeers }, _now);
        _machine.Step(new NodeLifeInput.Entered(IdentityOrigin.LoadedAsMember, NodeRole.Manager, HasManagerData: true), _now);
    }

    private NodeLifeOutput.CallEnded EndCall(UserCall call, NodeLifeInput input)
    {
        NodeLifeOutput.CallEnded ended = Step<NodeLifeOutput.CallEnded>(input);
        Assert.Equal(call, ended.Call);
        return ended;
    }

    private T Step<T>(NodeLifeInput input)
        where T : NodeLifeOutput => Assert.IsType<T>(Assert.Single(_machine.Step(input, _now)));
}
