// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Hosting.Lifecycle;
using Swarm.Manager;
using Swarm.Raft.Storage;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>Tests node lifecycle decisions, without a node.</summary>
public sealed class NodeLifecycleMachineTests
{
    private static readonly SwarmException Rejected = new(SwarmErrorCode.FailedPrecondition, "rejected");
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(60);
    private readonly NodeLifecycleMachine _machine = new(StartTimeout);
    private DateTimeOffset _now = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    // A manager starts from its own log, so a successful start does not prove that the other managers accept the node.
    [Fact]
    public void RemovedNode_RejectedWhileItsManagerStarts_IsReportedOnce()
    {
        List<NodeLifecycleOutput> outputs = [];
        var manager = new ManagerLifecycleMachine(NodeRole.Manager, hasData: true, requestsNewLog: false, outputs);

        manager.Advance(DateTimeOffset.UnixEpoch);
        manager.Process(new NodeLifecycleInput.NodeRejected(), DateTimeOffset.UnixEpoch);
        manager.OnStarted(isNews: false, DateTimeOffset.UnixEpoch);
        manager.Process(new NodeLifecycleInput.NodeRejected(), DateTimeOffset.UnixEpoch);

        Assert.Single(outputs.OfType<NodeLifecycleOutput.NodeRemoved>());
    }

    [Fact]
    public void KnownManager_AgentStartsWithTheManagerPart_AndTheStartDoesNotWaitForeverForALeader()
    {
        Step<NodeLifecycleOutput.LoadIdentity>(new NodeLifecycleInput.Enter(EntryKind.None));
        IReadOnlyList<NodeLifecycleOutput> outputs = _machine.Step(
            new NodeLifecycleInput.Entered(IdentityOrigin.LoadedAsMember, NodeRole.Manager, HasManagerData: true),
            _now
        );
        Assert.Equal(
            [
                new NodeLifecycleOutput.StartRenewal(),
                new NodeLifecycleOutput.StartManager(),
                new NodeLifecycleOutput.StartAgent(IsOnlyManager: false),
            ],
            outputs
        );

        Assert.Empty(_machine.Step(new NodeLifecycleInput.AgentStarted(), _now));
        Assert.Equal(_now + StartTimeout, _machine.NextDue);
        _now += StartTimeout;

        Assert.Null(EndCall(UserCall.Enter, new NodeLifecycleInput.Ticked()).Error);
        Assert.Equal((SwarmNodePhase.Running, SwarmNodeState.Manager), (_machine.Phase, _machine.State));
        Assert.True(Step<NodeLifecycleOutput.ManagerRunning>(new NodeLifecycleInput.ManagerStarted()).ShouldLog);
    }

    [Fact]
    public void DemotedWhileTheManagerPartStarts_StartIsCanceled_AndTheNodeIsAWorker()
    {
        EnterAsManager();
        _machine.Step(new NodeLifecycleInput.AgentStarted(), _now);

        Assert.Equal(
            [new NodeLifecycleOutput.CancelManagerStart(), new NodeLifecycleOutput.CallCompleted(UserCall.Enter, null)],
            _machine.Step(new NodeLifecycleInput.CertificateRenewed(NodeRole.Worker), _now)
        );
        Step<NodeLifecycleOutput.DeleteManagerData>(
            new NodeLifecycleInput.ManagerFailed(new OperationCanceledException(), KnowsOtherManagers: true)
        );

        Assert.Equal(
            [new NodeLifecycleOutput.ManagerEnded(IsWorker: true)],
            _machine.Step(new NodeLifecycleInput.ManagerDataDeleted(), _now)
        );
        Assert.Equal(SwarmNodeState.Worker, _machine.State);
    }

    [Fact]
    public void NewManager_RejectedByTheOthers_FailsTheStart_AndLeavesNothing()
    {
        _machine.Step(new NodeLifecycleInput.Enter(EntryKind.Join), _now);
        Assert.Equal(EntryKind.Join, Step<NodeLifecycleOutput.CreateIdentity>(new NodeLifecycleInput.NoIdentity()).Kind);
        Assert.Equal(SwarmNodeState.Joining, _machine.State);
        Assert.Equal(
            [new NodeLifecycleOutput.StartRenewal(), new NodeLifecycleOutput.StartManager()],
            _machine.Step(new NodeLifecycleInput.Entered(IdentityOrigin.Joined, NodeRole.Manager), _now)
        );

        Assert.Equal(
            [
                new NodeLifecycleOutput.CancelAll(),
                new NodeLifecycleOutput.DeleteIdentity(),
                new NodeLifecycleOutput.Close(DeletesState: false),
            ],
            _machine.Step(new NodeLifecycleInput.ManagerFailed(Rejected, KnowsOtherManagers: true), _now)
        );
        Assert.Same(Rejected, EndCall(UserCall.Enter, new NodeLifecycleInput.Closed()).Error);
        Assert.Equal((SwarmNodeState.NoCluster, true), (_machine.State, _machine.CanEnter));
    }

    [Fact]
    public void KnownManager_ThatNobodyAccepts_ContinuesAsAWorker_IfThereAreOthers()
    {
        _machine.Step(new NodeLifecycleInput.Enter(EntryKind.None), _now);
        _machine.Step(new NodeLifecycleInput.Entered(IdentityOrigin.Loaded, NodeRole.Manager, HasManagerData: false), _now);
        _machine.Step(new NodeLifecycleInput.AgentStarted(), _now);

        IReadOnlyList<NodeLifecycleOutput> outputs = _machine.Step(
            new NodeLifecycleInput.ManagerFailed(Rejected, KnowsOtherManagers: true),
            _now
        );

        Assert.Equal(
            [
                new NodeLifecycleOutput.ManagerFailed(Rejected, TimeSpan.FromSeconds(1), WasRunning: false),
                new NodeLifecycleOutput.CallCompleted(UserCall.Enter, null),
            ],
            outputs
        );
        _now += TimeSpan.FromSeconds(1);
        Step<NodeLifecycleOutput.StartManager>(new NodeLifecycleInput.Ticked());
    }

    [Fact]
    public void PortInUse_AtTheStartOfAKnownManager_FailsTheStart()
    {
        EnterAsManager();
        _machine.Step(new NodeLifecycleInput.AgentStarted(), _now);

        Assert.Equal(
            [new NodeLifecycleOutput.CancelAll(), new NodeLifecycleOutput.StopAgent(StopTasks: false)],
            _machine.Step(new NodeLifecycleInput.ManagerFailed(Rejected, KnowsOtherManagers: true), _now)
        );
        Step<NodeLifecycleOutput.Close>(new NodeLifecycleInput.AgentStopped());
        EndCall(UserCall.Enter, new NodeLifecycleInput.Closed());
        Assert.Equal(SwarmNodeState.Failed, _machine.State);
    }

    [Fact]
    public void Locked_NeedsAnotherEntry_OrCanLeaveOnlyWithForce()
    {
        var reason = new ManagerLockedException("/manager-keys", isKeyWrong: false);
        var locked = new SwarmException(SwarmErrorCode.FailedPrecondition, "locked", reason);
        _machine.Step(new NodeLifecycleInput.Enter(EntryKind.None), _now);
        _machine.Step(new NodeLifecycleInput.EntryFailed(locked), _now);
        _machine.Step(new NodeLifecycleInput.Closed(), _now);
        Assert.Equal((SwarmNodeState.Locked, true), (_machine.State, _machine.CanEnter));

        Assert.IsType<SwarmException>(EndCall(UserCall.Leave, new NodeLifecycleInput.Leave(Force: false)).Error);
        Assert.Equal(
            [new NodeLifecycleOutput.CancelAll(), new NodeLifecycleOutput.Close(DeletesState: true)],
            _machine.Step(new NodeLifecycleInput.Leave(Force: true), _now)
        );
        Assert.Null(EndCall(UserCall.Leave, new NodeLifecycleInput.Closed()).Error);
        Assert.Equal(SwarmNodeState.NoCluster, _machine.State);
    }

    [Fact]
    public void UnlockedManager_StartIsCanceled_IsLockedAgain()
    {
        _machine.Step(new NodeLifecycleInput.Enter(EntryKind.None), _now);
        _machine.Step(new NodeLifecycleInput.EntryFailed(new ManagerLockedException("/manager-keys", isKeyWrong: false)), _now);
        _machine.Step(new NodeLifecycleInput.Closed(), _now);

        EnterAsManager();
        _machine.Step(new NodeLifecycleInput.Cancel(UserCall.Enter), _now);
        _machine.Step(new NodeLifecycleInput.AgentFailed(new OperationCanceledException()), _now);
        Step<NodeLifecycleOutput.Close>(new NodeLifecycleInput.ManagerFailed(new OperationCanceledException(), KnowsOtherManagers: true));

        Assert.IsType<OperationCanceledException>(EndCall(UserCall.Enter, new NodeLifecycleInput.Closed()).Error);
        Assert.Equal((SwarmNodeState.Locked, true), (_machine.State, _machine.CanEnter));
    }

    [Fact]
    public void RunningManager_Pauses_AndEntersItsClusterAgain()
    {
        EnterAsManager();
        _machine.Step(new NodeLifecycleInput.AgentStarted(), _now);
        _machine.Step(new NodeLifecycleInput.ManagerStarted(), _now);

        Assert.Equal(
            [new NodeLifecycleOutput.CancelAll(), new NodeLifecycleOutput.StopAgent(StopTasks: false)],
            _machine.Step(new NodeLifecycleInput.Pause(), _now)
        );
        Assert.Empty(_machine.Step(new NodeLifecycleInput.Pause(), _now));
        Step<NodeLifecycleOutput.StopManager>(new NodeLifecycleInput.AgentStopped());
        Assert.False(Step<NodeLifecycleOutput.Close>(new NodeLifecycleInput.ManagerStopped()).DeletesState);

        Assert.Null(EndCall(UserCall.Pause, new NodeLifecycleInput.Closed()).Error);
        Assert.Equal((SwarmNodeState.Manager, true), (_machine.State, _machine.CanEnter));
        Step<NodeLifecycleOutput.LoadIdentity>(new NodeLifecycleInput.Enter(EntryKind.None) { ForcesNewCluster = true });
    }

    [Fact]
    public void JoinedNode_StartIsCanceled_CanLeaveWithForce()
    {
        _machine.Step(new NodeLifecycleInput.Enter(EntryKind.Join), _now);
        _machine.Step(new NodeLifecycleInput.NoIdentity(), _now);
        _machine.Step(new NodeLifecycleInput.Entered(IdentityOrigin.Joined, NodeRole.Worker), _now);
        _machine.Step(new NodeLifecycleInput.Cancel(UserCall.Enter), _now);
        Step<NodeLifecycleOutput.Close>(new NodeLifecycleInput.AgentFailed(new OperationCanceledException()));
        EndCall(UserCall.Enter, new NodeLifecycleInput.Closed());
        Assert.Equal(SwarmNodeState.Failed, _machine.State);

        _machine.Step(new NodeLifecycleInput.Leave(Force: true), _now);

        Assert.Null(EndCall(UserCall.Leave, new NodeLifecycleInput.Closed()).Error);
        Assert.Equal((SwarmNodeState.NoCluster, true), (_machine.State, _machine.CanEnter));
    }

    [Fact]
    public void Leave_DemotionStopsTheManagerBeforeItsResponse_Continues()
    {
        EnterAsManager();
        _machine.Step(new NodeLifecycleInput.ManagerStarted(), _now);
        _machine.Step(new NodeLifecycleInput.AgentStarted(), _now);
        Step<NodeLifecycleOutput.Demote>(new NodeLifecycleInput.Leave(Force: false));
        _machine.Step(new NodeLifecycleInput.MemberRemoved(WithNode: false), _now);

        var closed = new SwarmException(SwarmErrorCode.Aborted, "the connection was closed");
        Assert.Empty(_machine.Step(new NodeLifecycleInput.DemotionFailed(closed), _now));

        _machine.Step(new NodeLifecycleInput.ManagerStopped(), _now);
        _machine.Step(new NodeLifecycleInput.ManagerDataDeleted(), _now);
        Assert.Contains(
            new NodeLifecycleOutput.StopAgent(StopTasks: true),
            _machine.Step(new NodeLifecycleInput.CertificateRenewed(NodeRole.Worker), _now)
        );
    }

    [Fact]
    public void Leave_DemotesAManagerFirst_AndARejectedDemotionChangesNothing()
    {
        EnterAsManager();
        _machine.Step(new NodeLifecycleInput.ManagerStarted(), _now);
        _machine.Step(new NodeLifecycleInput.AgentStarted(), _now);

        Step<NodeLifecycleOutput.Demote>(new NodeLifecycleInput.Leave(Force: false));
        Assert.Equal(SwarmNodeState.Leaving, _machine.State);
        Assert.Same(Rejected, EndCall(UserCall.Leave, new NodeLifecycleInput.DemotionFailed(Rejected)).Error);
        Assert.Equal((SwarmNodePhase.Running, SwarmNodeState.Manager), (_machine.Phase, _machine.State));

        Step<NodeLifecycleOutput.Demote>(new NodeLifecycleInput.Leave(Force: false));
        Step<NodeLifecycleOutput.StopManager>(new NodeLifecycleInput.CertificateRenewed(NodeRole.Worker));
        Step<NodeLifecycleOutput.DeleteManagerData>(new NodeLifecycleInput.ManagerStopped());
        IReadOnlyList<NodeLifecycleOutput> outputs = _machine.Step(new NodeLifecycleInput.ManagerDataDeleted(), _now);
        Assert.Equal(
            [
                new NodeLifecycleOutput.ManagerEnded(true),
                new NodeLifecycleOutput.CancelAll(),
                new NodeLifecycleOutput.StopAgent(StopTasks: true),
            ],
            outputs
        );
        Assert.Equal(
            new NodeLifecycleOutput.Close(DeletesState: true),
            Step<NodeLifecycleOutput.Close>(new NodeLifecycleInput.AgentStopped())
        );
    }

    [Fact]
    public void DiskFull_StopsTheManagerPart_AndStartsItAgainAfterADelay()
    {
        EnterAsManager();
        _machine.Step(new NodeLifecycleInput.ManagerStarted(), _now);
        _machine.Step(new NodeLifecycleInput.AgentStarted(), _now);
        var full = new LogIOException(DiskOperation.Write, "/raft/1.log", 4096, "No space left on device", 28);

        Assert.Equal(
            [new NodeLifecycleOutput.ManagerFailed(full, TimeSpan.FromSeconds(1), WasRunning: true), new NodeLifecycleOutput.StopManager()],
            _machine.Step(new NodeLifecycleInput.ManagerLogFailed(full), _now)
        );
        Assert.Empty(_machine.Step(new NodeLifecycleInput.ManagerStopped(), _now));
        Assert.Equal(_now + TimeSpan.FromSeconds(1), _machine.NextDue);
        _now += TimeSpan.FromSeconds(1);
        Step<NodeLifecycleOutput.StartManager>(new NodeLifecycleInput.Ticked());
    }

    [Fact]
    public void WithPeers_OneManagerSaysRemoved_AnotherAcceptsTheNode_NothingIsDeleted()
    {
        RunWithPeers();
        Step<NodeLifecycleOutput.NodeRemoved>(new NodeLifecycleInput.NodeRejected());
        _now += ManagerLifecycleMachine.RemovalWait / 2;

        Assert.Empty(_machine.Step(new NodeLifecycleInput.SessionOpened(), _now));

        Assert.Null(_machine.NextDue);
        Assert.Equal(SwarmNodeState.Manager, _machine.State);
    }

    [Fact]
    public void WithPeers_NoManagerAcceptsARemovedNode_JoinsAsANewNode()
    {
        RunWithPeers();
        Step<NodeLifecycleOutput.NodeRemoved>(new NodeLifecycleInput.NodeRejected());
        Assert.Equal(_now + ManagerLifecycleMachine.RemovalWait, _machine.NextDue);
        _now += ManagerLifecycleMachine.RemovalWait;

        Assert.Contains(new NodeLifecycleOutput.StopAgent(StopTasks: true), _machine.Step(new NodeLifecycleInput.Ticked(), _now));

        Assert.Equal(new NodeLifecycleOutput.Close(DeletesState: true), StopParts());
        Assert.Contains(new NodeLifecycleOutput.LoadIdentity(), _machine.Step(new NodeLifecycleInput.Closed(), _now));
        Assert.Equal(EntryKind.Join, Step<NodeLifecycleOutput.CreateIdentity>(new NodeLifecycleInput.NoIdentity()).Kind);
    }

    [Fact]
    public void WithPeers_RemovedAfterItsAddressHasChanged_StaysAway()
    {
        RunWithPeers();
        _machine.Step(new NodeLifecycleInput.SessionOpened(), _now);
        _machine.Step(new NodeLifecycleInput.AddressChanged(), _now);
        Assert.Equal(new NodeLifecycleOutput.Close(DeletesState: false), StopParts());
        _machine.Step(new NodeLifecycleInput.Closed(), _now);
        _machine.Step(new NodeLifecycleInput.Entered(IdentityOrigin.LoadedAsMember, NodeRole.Manager, HasManagerData: true), _now);
        StartParts();

        Step<NodeLifecycleOutput.NodeRemoved>(new NodeLifecycleInput.NodeRejected());

        Assert.Null(_machine.NextDue);
        Assert.Equal(SwarmNodeState.Removed, _machine.State);
    }

    [Fact]
    public void AddressChanged_TheSecondEntryFails_TheNodeSaysSo()
    {
        RunWithPeers();
        _machine.Step(new NodeLifecycleInput.AddressChanged(), _now);
        StopParts();
        _machine.Step(new NodeLifecycleInput.Closed(), _now);

        _machine.Step(new NodeLifecycleInput.EntryFailed(Rejected), _now);

        Assert.Same(Rejected, EndCall(UserCall.Enter, new NodeLifecycleInput.Closed()).Error);
        Assert.Equal((SwarmNodePhase.Stopped, SwarmNodeState.Failed), (_machine.Phase, _machine.State));
    }

    [Fact]
    public void CopyFound_TheUserCancelsTheStart_TheNodeDoesNotEnterAgain()
    {
        EnterAsManager(hasPeers: true);
        _machine.Step(new NodeLifecycleInput.CopyFound(), _now);
        _machine.Step(new NodeLifecycleInput.Cancel(UserCall.Enter), _now);
        StartParts();
        StopParts();

        Assert.IsType<OperationCanceledException>(EndCall(UserCall.Enter, new NodeLifecycleInput.Closed()).Error);
        Assert.True(_machine.CanEnter);
    }

    [Fact]
    public void LogUnusable_RequestsTheDemotion_UntilALeaderAcceptsIt()
    {
        RunWithPeers();
        _machine.Step(new NodeLifecycleInput.ManagerLogFailed(new LogCorruptedException("/raft/1.log", 0, "a record is damaged")), _now);
        _machine.Step(new NodeLifecycleInput.ManagerStopped(), _now);
        _now = _machine.NextDue!.Value;
        Step<NodeLifecycleOutput.RequestNewLog>(new NodeLifecycleInput.Ticked());

        Assert.Same(Rejected, Step<NodeLifecycleOutput.NewLogRejected>(new NodeLifecycleInput.NewLogRejected(Rejected)).Error);
        _now = _machine.NextDue!.Value;
        Step<NodeLifecycleOutput.RequestNewLog>(new NodeLifecycleInput.Ticked());

        Assert.Null(_machine.NextDue);
        Step<NodeLifecycleOutput.DeleteManagerData>(new NodeLifecycleInput.CertificateRenewed(NodeRole.Worker));
    }

    [Fact]
    public void NewManager_TheOthersDoNotRespondInTime_TheStartSucceeds_AndTheManagerPartTriesAgain()
    {
        _machine.Step(new NodeLifecycleInput.Enter(EntryKind.Join) { WaitsForCluster = true }, _now);
        _machine.Step(new NodeLifecycleInput.NoIdentity(), _now);
        _machine.Step(new NodeLifecycleInput.Entered(IdentityOrigin.Joined, NodeRole.Manager), _now);
        var late = new SwarmException(SwarmErrorCode.DeadlineExceeded, "the cluster has no leader");

        Assert.Contains(
            new NodeLifecycleOutput.StartAgent(IsOnlyManager: false),
            _machine.Step(new NodeLifecycleInput.ManagerFailed(late, KnowsOtherManagers: true), _now)
        );

        Assert.Null(EndCall(UserCall.Enter, new NodeLifecycleInput.AgentStarted()).Error);
        _now = _machine.NextDue!.Value;
        Step<NodeLifecycleOutput.StartManager>(new NodeLifecycleInput.Ticked());
    }

    [Fact]
    public void RejectedAsCopy_DeletesTheState_OnlyIfItLasts()
    {
        RunWithPeers();
        Assert.Empty(_machine.Step(new NodeLifecycleInput.RejectedAsCopy(), _now));
        _machine.Step(new NodeLifecycleInput.SessionOpened(), _now);
        _now += NodeLifecycleMachine.DuplicateDetectionDelay;
        Assert.Empty(_machine.Step(new NodeLifecycleInput.RejectedAsCopy(), _now));

        _now += NodeLifecycleMachine.DuplicateDetectionDelay;

        Assert.Contains(new NodeLifecycleOutput.StopAgent(StopTasks: true), _machine.Step(new NodeLifecycleInput.RejectedAsCopy(), _now));
    }

    private void RunWithPeers()
    {
        EnterAsManager(hasPeers: true);
        StartParts();
    }

    private void StartParts()
    {
        _machine.Step(new NodeLifecycleInput.ManagerStarted(), _now);
        _machine.Step(new NodeLifecycleInput.AgentStarted(), _now);
    }

    private NodeLifecycleOutput.Close StopParts()
    {
        Step<NodeLifecycleOutput.StopManager>(new NodeLifecycleInput.AgentStopped());
        return Step<NodeLifecycleOutput.Close>(new NodeLifecycleInput.ManagerStopped());
    }

    private void EnterAsManager(bool hasPeers = false)
    {
        _machine.Step(
            new NodeLifecycleInput.Enter(EntryKind.None) { RejoinsAutomatically = hasPeers, LeaderSelectsManagers = hasPeers },
            _now
        );
        _machine.Step(new NodeLifecycleInput.Entered(IdentityOrigin.LoadedAsMember, NodeRole.Manager, HasManagerData: true), _now);
    }

    private NodeLifecycleOutput.CallCompleted EndCall(UserCall call, NodeLifecycleInput input)
    {
        NodeLifecycleOutput.CallCompleted ended = Step<NodeLifecycleOutput.CallCompleted>(input);
        Assert.Equal(call, ended.Call);
        return ended;
    }

    private T Step<T>(NodeLifecycleInput input)
        where T : NodeLifecycleOutput => Assert.IsType<T>(Assert.Single(_machine.Step(input, _now)));
}
