// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;
using Swarm.Raft;
using Swarm.Raft.Storage;

namespace Swarm.Hosting.Lifecycle;

/// <summary>
/// Controls a node's lifecycle: entering a cluster, starting and stopping the agent and manager, and leaving. On a returning node, the
/// agent never waits for the manager. A deterministic state machine with no clock or I/O. Not thread-safe.
/// </summary>
/// <param name="startTimeout">How long startup waits for the manager once the agent is running.</param>
internal sealed class NodeLifecycleMachine(TimeSpan startTimeout)
{
    /// <summary>
    /// How long rejections must persist before the node concludes that it is a duplicate. After a crash, a manager may still report the old
    /// process's session, but within this time the node is marked DOWN and accepted again.
    /// </summary>
    public static readonly TimeSpan DuplicateDetectionDelay = TimeSpan.FromMinutes(1);

    private readonly List<NodeLifecycleOutput> _outputs = [];
    private Stage _stage;
    private PartState _agent;
    private NodeLifecycleInput.Enter _enter = new(EntryKind.None);
    private DateTimeOffset? _startDeadline;
    private PendingShutdown? _shutdown;

    // The pending user request. Never Stop, which interrupts other requests and is tracked in _ending.
    private UserCall _call;
    private LeaveStep _leave;

    // The state to report while the node is not in a cluster.
    private SwarmNodeState _stateOutsideCluster;

    // Null while the node is not in a cluster.
    private ManagerLifecycleMachine? _manager;
    private IdentityOrigin _origin;

    // Whether the node has taken part in the cluster: its agent or manager has run, or the other managers accepted it.
    private bool _isUsed;

    // Whether the node has had a session since it was started or joined as a new node.
    private bool _hadSession;
    private DateTimeOffset? _duplicateSince;

    // In lifecycle order. Closing leads back to Closed, or permanently to Stopped.
    private enum Stage
    {
        Closed,
        Loading,
        CreatingIdentity,
        Open,
        Closing,
        Stopped,
    }

    // Only meaningful during a Leave request.
    private enum LeaveStep
    {
        RequestDemotion,
        WaitForDemotion,

        // Demotion may stop the local manager before it returns the response, so an error no longer implies rejection.
        Demoted,
        Force,
    }

    /// <summary>Gets the node's cluster membership state.</summary>
    public SwarmNodeState State
    {
        get
        {
            if (IsLeaving)
            {
                return SwarmNodeState.Leaving;
            }

            if (_stage != Stage.CreatingIdentity)
            {
                return _manager?.State ?? _stateOutsideCluster;
            }

            if (_enter.Fallback == EntryKind.Create)
            {
                return SwarmNodeState.Creating;
            }

            return SwarmNodeState.Joining;
        }
    }

    /// <summary>Gets the node's lifecycle phase.</summary>
    public SwarmNodePhase Phase { get; private set; }

    /// <summary>Gets whether the node can load its identity, or create or join a cluster now.</summary>
    public bool CanEnter => _stage == Stage.Closed;

    /// <summary>Gets whether the node was stopped permanently.</summary>
    public bool IsStopped => _stage == Stage.Stopped;

    /// <summary>Gets whether the node is stopping because it left its cluster or was rejected as a duplicate.</summary>
    public bool WillNotReturn => _shutdown is { } shutdown && (shutdown.DeletesState || (shutdown.StopsTasks && !shutdown.IsFinal));

    /// <summary>Gets the time when the next <see cref="NodeLifecycleInput.Ticked"/> is due, or null if no timer is needed.</summary>
    public DateTimeOffset? NextDue => _shutdown is null ? Earlier(Earlier(_startDeadline, RejoinAt), _manager?.NextDue) : null;

    // A running node that an operator removed should stay out, but a restarted process must rejoin, as must an ephemeral node after a
    // partition.
    private DateTimeOffset? RejoinAt =>
        _enter.RejoinsAutomatically && (!_hadSession || _enter.IsEphemeral) && !IsLeaving ? _manager?.RemovalConfirmedAt : null;

    private bool IsLeaving => _call == UserCall.Leave;

    private bool IsRunning => _manager is not null && _shutdown is null && _call == UserCall.None;

    private bool IsNew => _origin is IdentityOrigin.Created or IdentityOrigin.Joined;

    /// <summary>Processes one input, and returns the actions to execute, in order.</summary>
    public IReadOnlyList<NodeLifecycleOutput> Step(NodeLifecycleInput input, DateTimeOffset now)
    {
        _outputs.Clear();
        Process(input, now);
        if (_shutdown is null && _manager is not null)
        {
            Advance(_manager, now);
        }

        if (_shutdown is not null && _stage == Stage.Open)
        {
            AdvanceShutdown(_shutdown);
        }

        Phase = _stage switch
        {
            Stage.Closed when Phase == SwarmNodePhase.New => SwarmNodePhase.New,
            Stage.Closed or Stage.Stopped => SwarmNodePhase.Stopped,
            _ when _shutdown is not null => SwarmNodePhase.Stopping,
            _ => _call == UserCall.Enter ? SwarmNodePhase.Starting : SwarmNodePhase.Running,
        };
        return [.. _outputs];
    }

    private static DateTimeOffset? Earlier(DateTimeOffset? a, DateTimeOffset? b) => a is null || b < a ? b : a;

    private void Process(NodeLifecycleInput input, DateTimeOffset now)
    {
        switch (input)
        {
            case NodeLifecycleInput.RejectedAsCopy when _duplicateSince is null:
                _duplicateSince = now;
                break;
            case NodeLifecycleInput.RejectedAsCopy when now - _duplicateSince >= DuplicateDetectionDelay:
            case NodeLifecycleInput.CopyFound:
                OnDuplicateDetected();
                break;
            case NodeLifecycleInput.AddressChanged when IsRunning:
                _outputs.Add(
                    new NodeLifecycleOutput.Interrupted("this machine's address has changed. The node will restart its components")
                );
                _shutdown = BeginShutdown(null) with { Reenters = true };
                break;
            case NodeLifecycleInput.Faulted faulted when _manager is not null && _shutdown is null:
                BeginShutdown(faulted.Error);
                _outputs.Add(new NodeLifecycleOutput.Interrupted(faulted.Error.Message));
                break;
            case NodeLifecycleInput.SessionOpened:
                _hadSession = true;
                _duplicateSince = null;
                _manager?.Process(input, now);
                break;
            case NodeLifecycleInput.Enter enter when CanEnter:
                _hadSession = false;
                Load(enter);
                break;
            case NodeLifecycleInput.Cancel { Call: UserCall.Enter } when _call == UserCall.Enter:
                CancelStart();
                break;
            case NodeLifecycleInput.Leave leave:
                OnLeave(leave.Force);
                break;
            case NodeLifecycleInput.Cancel { Call: UserCall.Leave } when IsLeaving && _shutdown is null:
                CompleteCall(new OperationCanceledException("the node remains in its cluster"));
                break;
            case NodeLifecycleInput.DemotionFailed failed when IsLeaving && _shutdown is null && _leave == LeaveStep.WaitForDemotion:
                CompleteCall(failed.Error);
                break;
            case NodeLifecycleInput.Pause when IsRunning:
                _call = UserCall.Pause;
                BeginShutdown(null);
                break;
            case NodeLifecycleInput.Pause when _call != UserCall.Pause:
                Reject(UserCall.Pause, "the node is not running or is leaving its cluster");
                break;
            case NodeLifecycleInput.Stop when _stage is Stage.Closed or Stage.Stopped:
                _stage = Stage.Stopped;
                _outputs.Add(new NodeLifecycleOutput.CallCompleted(UserCall.Stop, null));
                break;
            case NodeLifecycleInput.Stop stop:
                _shutdown = BeginShutdown(null, stop.StopTasks) with { IsFinal = true };
                break;
            case NodeLifecycleInput.NoIdentity when _shutdown is null && _enter.Fallback != EntryKind.None:
                _stage = Stage.CreatingIdentity;
                _outputs.Add(new NodeLifecycleOutput.CreateIdentity(_enter.Fallback));
                break;
            case NodeLifecycleInput.NoIdentity:
                _stage = Stage.Open;
                _stateOutsideCluster = SwarmNodeState.NoCluster;
                BeginShutdown(null);
                break;
            case NodeLifecycleInput.Entered entered:
                OnEntered(entered);
                break;
            case NodeLifecycleInput.EntryFailed failed:
                if (_shutdown is null)
                {
                    _stateOutsideCluster = _stage == Stage.Loading ? SwarmNodeState.Failed : SwarmNodeState.NoCluster;
                }
                _stage = Stage.Open;
                BeginShutdown(failed.Error);
                break;
            case NodeLifecycleInput.AgentStarted:
                _agent = PartState.On;
                _isUsed = true;
                break;
            case NodeLifecycleInput.AgentFailed failed:
                _agent = PartState.Off;
                BeginShutdown(failed.Error);
                break;
            case NodeLifecycleInput.AgentStopped:
                _agent = PartState.Off;
                break;
            case NodeLifecycleInput.ManagerAccepted:
                _isUsed = true;
                break;
            case NodeLifecycleInput.ManagerStarted:
                _isUsed = true;
                _manager?.OnStarted(isNews: _call != UserCall.Enter, now);
                _leave = _leave == LeaveStep.Demoted ? LeaveStep.RequestDemotion : _leave;
                break;
            case NodeLifecycleInput.ManagerFailed failed when _shutdown is null && CanContinueAfter(failed):
                _manager?.OnStartFailed(failed.Error, now);
                break;
            case NodeLifecycleInput.ManagerFailed failed:
                _manager?.OnStartFailed(new OperationCanceledException(), now);
                BeginShutdown(failed.Error);
                break;
            case NodeLifecycleInput.Closed closed:
                OnClosed(_shutdown!, closed.Error);
                break;
            default:
                _manager?.Process(input, now);
                break;
        }
    }

    // Starts and stops components while the node is in a cluster and not shutting down.
    private void Advance(ManagerLifecycleMachine manager, DateTimeOffset now)
    {
        if (now >= RejoinAt)
        {
            Rejoin("the node was removed from the cluster while it was offline or unreachable");
            return;
        }

        manager.Advance(now);
        bool waitsForManager = manager.Role == NodeRole.Manager && !manager.HasTried;

        // Hold back a new manager's agent, which has no tasks yet, so that a rejected manager leaves no trace in the cluster.
        if (_agent == PartState.Off && (!IsNew || _isUsed || !waitsForManager))
        {
            _agent = PartState.Starting;
            _outputs.Add(new NodeLifecycleOutput.StartAgent(IsOnlyManager: _enter.ForcesNewCluster));
        }

        if (_call == UserCall.Enter && _agent == PartState.On)
        {
            _startDeadline ??= now + startTimeout;
            if (!waitsForManager || now >= _startDeadline)
            {
                CompleteCall(null);
            }
        }
        else if (IsLeaving && (_leave == LeaveStep.Force || manager.CanLeaveWithoutDemotion))
        {
            BeginShutdown(null, stopsTasks: true, deletesState: true);
        }
        else if (IsLeaving && _leave == LeaveStep.RequestDemotion && manager.Role == NodeRole.Manager)
        {
            _leave = LeaveStep.WaitForDemotion;
            _outputs.Add(new NodeLifecycleOutput.Demote());
        }
        else if (IsLeaving && _leave == LeaveStep.WaitForDemotion && !manager.ShouldRun)
        {
            _leave = LeaveStep.Demoted;
        }
    }

    // Stop the agent first, so that it can still report to the local manager.
    private void AdvanceShutdown(PendingShutdown shutdown)
    {
        if (_agent == PartState.On)
        {
            _agent = PartState.Stopping;
            _outputs.Add(new NodeLifecycleOutput.StopAgent(shutdown.StopsTasks));
        }
        else if (_agent == PartState.Off && _manager is { IsOff: false })
        {
            _manager.Stop();
        }
        else if (_agent == PartState.Off)
        {
            _stage = Stage.Closing;
            if (shutdown.IsFailure && _manager is not null && _origin == IdentityOrigin.Joined && !_isUsed)
            {
                _outputs.Add(new NodeLifecycleOutput.DeleteIdentity());
            }

            _outputs.Add(new NodeLifecycleOutput.Close(shutdown.DeletesState));
        }
    }

    private void Load(NodeLifecycleInput.Enter enter)
    {
        _stage = Stage.Loading;
        _call = UserCall.Enter;
        _enter = enter;
        _startDeadline = null;
        _outputs.Add(new NodeLifecycleOutput.LoadIdentity());
    }

    private void CancelStart()
    {
        var canceled = new OperationCanceledException("node startup was canceled");
        PendingShutdown shutdown = BeginShutdown(canceled);
        if (shutdown.Reenters)
        {
            _shutdown = shutdown with { Reenters = false, Error = canceled };
        }
    }

    private void OnEntered(NodeLifecycleInput.Entered entered)
    {
        _stage = Stage.Open;
        _origin = entered.Origin;
        _isUsed = false;
        _hadSession &= !IsNew;
        _duplicateSince = null;
        _manager = new ManagerLifecycleMachine(entered.Role, entered.HasManagerData, _enter.LeaderSelectsManagers, _outputs);
        if (_shutdown is null)
        {
            _outputs.Add(new NodeLifecycleOutput.StartRenewal());
        }
    }

    // A promoted node that the other managers haven't accepted, or whose log failed, keeps running its tasks. Its next certificate may have
    // a different role.
    private bool CanContinueAfter(NodeLifecycleInput.ManagerFailed failed)
    {
        bool isLogFailure =
            !_enter.ForcesNewCluster
            && (ManagerLifecycleMachine.NeedsNewLog(failed.Error) || failed.Error.InnerException is LogIOException or RaftStateException);
        bool isLate = _enter.WaitsForCluster && failed.Error is SwarmException { Code: SwarmErrorCode.DeadlineExceeded };
        bool worksWithOthers = _origin switch
        {
            IdentityOrigin.Loaded => true,
            IdentityOrigin.LoadedAsMember => isLogFailure,
            IdentityOrigin.Joined => isLate,
            _ => false,
        };
        return failed.Error is OperationCanceledException || _call != UserCall.Enter || (failed.KnowsOtherManagers && worksWithOthers);
    }

    private void OnDuplicateDetected()
    {
        if (_enter.RejoinsAutomatically)
        {
            Rejoin(NodeProcesses.CloneMessage);
        }
        else if (_manager is not null && _shutdown is null && !IsLeaving)
        {
            string advice = $"{NodeProcesses.CloneMessage}. Stop this process, empty its state directory, and join it as a new node";
            _outputs.Add(new NodeLifecycleOutput.Interrupted(advice));
            BeginShutdown(new SwarmException(SwarmErrorCode.FailedPrecondition, advice), stopsTasks: true);
        }
    }

    private void Rejoin(string reason)
    {
        if (_manager is not null && _shutdown is null && !IsLeaving)
        {
            _outputs.Add(
                new NodeLifecycleOutput.Interrupted($"{reason}. The node will delete its state and rejoin its peers as a new node")
            );
            _shutdown = BeginShutdown(null, stopsTasks: true, deletesState: true) with { Reenters = true };
        }
    }

    private void OnLeave(bool force)
    {
        if (IsLeaving || IsRunning)
        {
            if (force)
            {
                _leave = LeaveStep.Force;
            }
            else if (!IsLeaving)
            {
                _leave = LeaveStep.RequestDemotion;
            }

            _call = UserCall.Leave;
        }
        else if (force && CanEnter && _stateOutsideCluster is SwarmNodeState.Locked or SwarmNodeState.Failed)
        {
            _stage = Stage.Open;
            _call = UserCall.Leave;
            _leave = LeaveStep.Force;
            BeginShutdown(null, deletesState: true);
        }
        else
        {
            Reject(UserCall.Leave, "the node is not running. Start it before leaving the cluster.");
        }
    }

    private void OnClosed(PendingShutdown shutdown, Exception? error)
    {
        _stateOutsideCluster = GetStateAfter(shutdown, error);
        _stage = shutdown.IsFinal ? Stage.Stopped : Stage.Closed;
        _manager = null;
        _shutdown = null;
        if (shutdown.Reenters && !shutdown.IsFinal && error is null)
        {
            // A pending Enter request keeps waiting.
            _outputs.Add(new NodeLifecycleOutput.ResetOptions());
            Load(_enter with { Fallback = shutdown.DeletesState ? EntryKind.Join : EntryKind.None, ForcesNewCluster = false });
            return;
        }

        if (shutdown.Reenters && error is not null && _call == UserCall.None)
        {
            _stateOutsideCluster = SwarmNodeState.Failed;
            _outputs.Add(new NodeLifecycleOutput.Interrupted(error.Message));
        }

        if (_call == UserCall.Enter)
        {
            CompleteCall(GetStartError(shutdown, error));
        }
        else if (_call == UserCall.Pause)
        {
            CompleteCall(shutdown.IsFinal ? new OperationCanceledException("the node was stopped") : error);
        }
        else if (IsLeaving)
        {
            CompleteCall(shutdown.DeletesState ? error : new OperationCanceledException("the node was stopped before it left its cluster"));
        }

        if (shutdown.IsFinal)
        {
            _outputs.Add(new NodeLifecycleOutput.CallCompleted(UserCall.Stop, error));
        }
    }

    private static Exception? GetStartError(PendingShutdown shutdown, Exception? closeError) =>
        shutdown switch
        {
            { Error: { } error } => error,
            { IsFinal: true } => new OperationCanceledException("the node was stopped during startup"),
            { Reenters: true } => closeError,
            _ => null,
        };

    private SwarmNodeState GetStateAfter(PendingShutdown shutdown, Exception? closeError) =>
        shutdown switch
        {
            { DeletesState: true } => closeError is null ? SwarmNodeState.NoCluster : SwarmNodeState.Failed,
            { IsFailure: true, Error: ManagerLockedException or { InnerException: ManagerLockedException } } => SwarmNodeState.Locked,
            _ when _manager is null => _stateOutsideCluster,
            { Error: null } => _manager.State,
            { IsFailure: true } => IsNew && !_isUsed ? SwarmNodeState.NoCluster : SwarmNodeState.Failed,

            // Startup was canceled but the node kept its identity, so the user must still be able to unlock it or leave.
            _ => _stateOutsideCluster == SwarmNodeState.Locked ? SwarmNodeState.Locked : SwarmNodeState.Failed,
        };

    // The first shutdown reason wins. Later calls can only escalate to stopping the tasks too.
    private PendingShutdown BeginShutdown(Exception? error, bool stopsTasks = false, bool deletesState = false)
    {
        if (_shutdown is null)
        {
            _outputs.Add(new NodeLifecycleOutput.CancelAll());
            _shutdown = new PendingShutdown(error, stopsTasks, deletesState);
            return _shutdown;
        }

        _shutdown = _shutdown with { StopsTasks = _shutdown.StopsTasks || stopsTasks };
        return _shutdown;
    }

    private void CompleteCall(Exception? error)
    {
        _outputs.Add(new NodeLifecycleOutput.CallCompleted(_call, error));
        _call = UserCall.None;
        _startDeadline = null;
    }

    private void Reject(UserCall call, string reason) =>
        _outputs.Add(new NodeLifecycleOutput.CallCompleted(call, new SwarmException(SwarmErrorCode.FailedPrecondition, reason)));

    /// <summary>A shutdown in progress, which stops all components and then closes the cluster resources.</summary>
    /// <param name="Error">The error, if startup failed or was canceled.</param>
    /// <param name="StopsTasks">Whether to stop the node's tasks.</param>
    /// <param name="DeletesState">Whether the node leaves its cluster.</param>
    /// <param name="IsFinal">Whether the node stops permanently.</param>
    private sealed record PendingShutdown(Exception? Error, bool StopsTasks, bool DeletesState, bool IsFinal = false)
    {
        /// <summary>Gets whether the node automatically reenters its cluster afterward.</summary>
        public bool Reenters { get; init; }

        public bool IsFailure => Error is not (null or OperationCanceledException);
    }
}

/// <summary>The state of a node component (the agent or the manager).</summary>
internal enum PartState
{
    /// <summary>The component is not running.</summary>
    Off,

    Starting,

    /// <summary>The component is running.</summary>
    On,

    Stopping,
}
