// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;
using Swarm.Raft;
using Swarm.Raft.Storage;

namespace Swarm.Hosting.Life;

/// <summary>
/// Controls a node's lifecycle: entering a cluster, starting and stopping the agent and manager, and leaving. On a returning node, the
/// agent never waits for the manager. A deterministic state machine with no clock or I/O. Not thread-safe.
/// </summary>
/// <param name="startTimeout">How long startup waits for the manager once the agent is running.</param>
internal sealed class NodeLifeMachine(TimeSpan startTimeout)
{
    /// <summary>
    /// How long rejections must persist before the node concludes that it is a duplicate. After a crash, a manager may still report the old
    /// process's session, but within this time the node is marked DOWN and accepted again.
    /// </summary>
    public static readonly TimeSpan CopyWait = TimeSpan.FromMinutes(1);

    private readonly List<NodeLifeOutput> _outputs = [];
    private Stage _stage;
    private PartState _agent;
    private NodeLifeInput.Enter _enter = new(EntryKind.None);
    private DateTimeOffset? _startDeadline;
    private Ending? _ending;

    // The pending user request. Never Stop, which interrupts other requests and is tracked in _ending.
    private UserCall _call;
    private LeaveStep _leave;

    // The state to report while the node is not in a cluster.
    private SwarmNodeState _outside;

    // Null while the node is not in a cluster.
    private ManagerLifeMachine? _manager;
    private IdentityOrigin _origin;

    // Whether the node has taken part in the cluster: its agent or manager has run, or the other managers accepted it.
    private bool _isUsed;

    // Whether the node has had a session since it was started or joined as a new node.
    private bool _hadSession;
    private DateTimeOffset? _copySince;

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
                return _manager?.State ?? _outside;
            }

            if (_enter.Otherwise == EntryKind.Create)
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
    public bool WillNotReturn => _ending is { DeletesState: true } or { EndsTasks: true, IsFinal: false };

    /// <summary>Gets when the next <see cref="NodeLifeInput.Ticked"/> is due, or null if no timer is needed.</summary>
    public DateTimeOffset? NextDue => _ending is null ? Earlier(Earlier(_startDeadline, JoinsAgainAt), _manager?.NextDue) : null;

    // A running node that an operator removed should stay out, but a restarted process must rejoin, as must an ephemeral node after a
    // partition.
    private DateTimeOffset? JoinsAgainAt =>
        _enter.JoinsAgain && (!_hadSession || _enter.IsEphemeral) && !IsLeaving ? _manager?.RemovalIsCertainAt : null;

    private bool IsLeaving => _call == UserCall.Leave;

    private bool IsRunning => _manager is not null && _ending is null && _call == UserCall.None;

    private bool IsNew => _origin is IdentityOrigin.Created or IdentityOrigin.Joined;

    /// <summary>Processes one input, and returns the actions to execute, in order.</summary>
    public IReadOnlyList<NodeLifeOutput> Step(NodeLifeInput input, DateTimeOffset now)
    {
        _outputs.Clear();
        Process(input, now);
        if (_ending is null && _manager is not null)
        {
            Advance(_manager, now);
        }

        if (_ending is not null && _stage == Stage.Open)
        {
            AdvanceEnding(_ending);
        }

        Phase = _stage switch
        {
            Stage.Closed when Phase == SwarmNodePhase.New => SwarmNodePhase.New,
            Stage.Closed or Stage.Stopped => SwarmNodePhase.Stopped,
            _ when _ending is not null => SwarmNodePhase.Stopping,
            _ => _call == UserCall.Enter ? SwarmNodePhase.Starting : SwarmNodePhase.Running,
        };
        return [.. _outputs];
    }

    private static DateTimeOffset? Earlier(DateTimeOffset? a, DateTimeOffset? b) => a is null || b < a ? b : a;

    private void Process(NodeLifeInput input, DateTimeOffset now)
    {
        switch (input)
        {
            case NodeLifeInput.RejectedAsCopy when _copySince is null:
                _copySince = now;
                break;
            case NodeLifeInput.RejectedAsCopy when now - _copySince >= CopyWait:
            case NodeLifeInput.CopyFound:
                OnCopyFound();
                break;
            case NodeLifeInput.AddressChanged when IsRunning:
                _outputs.Add(new NodeLifeOutput.Interrupted("this machine's address has changed. The node will restart its components"));
                _ending = End(null) with { EntersAgain = true };
                break;
            case NodeLifeInput.Faulted faulted when _manager is not null && _ending is null:
                End(faulted.Error);
                _outputs.Add(new NodeLifeOutput.Interrupted(faulted.Error.Message));
                break;
            case NodeLifeInput.SessionOpened:
                _hadSession = true;
                _copySince = null;
                _manager?.Process(input, now);
                break;
            case NodeLifeInput.Enter enter when CanEnter:
                _hadSession = false;
                Load(enter);
                break;
            case NodeLifeInput.Cancel { Call: UserCall.Enter } when _call == UserCall.Enter:
                CancelStart();
                break;
            case NodeLifeInput.Leave leave:
                OnLeave(leave.Force);
                break;
            case NodeLifeInput.Cancel { Call: UserCall.Leave } when IsLeaving && _ending is null:
                EndCall(new OperationCanceledException("the node remains in its cluster"));
                break;
            case NodeLifeInput.DemotionFailed failed when IsLeaving && _ending is null && _leave == LeaveStep.WaitForDemotion:
                EndCall(failed.Error);
                break;
            case NodeLifeInput.Pause when IsRunning:
                _call = UserCall.Pause;
                End(null);
                break;
            case NodeLifeInput.Pause when _call != UserCall.Pause:
                Reject(UserCall.Pause, "the node is not running or is leaving its cluster");
                break;
            case NodeLifeInput.Stop when _stage is Stage.Closed or Stage.Stopped:
                _stage = Stage.Stopped;
                _outputs.Add(new NodeLifeOutput.CallEnded(UserCall.Stop, null));
                break;
            case NodeLifeInput.Stop stop:
                _ending = End(null, stop.EndTasks) with { IsFinal = true };
                break;
            case NodeLifeInput.NoIdentity when _ending is null && _enter.Otherwise != EntryKind.None:
                _stage = Stage.CreatingIdentity;
                _outputs.Add(new NodeLifeOutput.CreateIdentity(_enter.Otherwise));
                break;
            case NodeLifeInput.NoIdentity:
                _stage = Stage.Open;
                _outside = SwarmNodeState.NoCluster;
                End(null);
                break;
            case NodeLifeInput.Entered entered:
                OnEntered(entered);
                break;
            case NodeLifeInput.EntryFailed failed:
                if (_ending is null)
                {
                    _outside = _stage == Stage.Loading ? SwarmNodeState.Failed : SwarmNodeState.NoCluster;
                }
                _stage = Stage.Open;
                End(failed.Error);
                break;
            case NodeLifeInput.AgentStarted:
                _agent = PartState.On;
                _isUsed = true;
                break;
            case NodeLifeInput.AgentFailed failed:
                _agent = PartState.Off;
                End(failed.Error);
                break;
            case NodeLifeInput.AgentStopped:
                _agent = PartState.Off;
                break;
            case NodeLifeInput.ManagerAccepted:
                _isUsed = true;
                break;
            case NodeLifeInput.ManagerStarted:
                _isUsed = true;
                _manager?.OnStarted(isNews: _call != UserCall.Enter, now);
                _leave = _leave == LeaveStep.Demoted ? LeaveStep.RequestDemotion : _leave;
                break;
            case NodeLifeInput.ManagerFailed failed when _ending is null && CanContinueAfter(failed):
                _manager?.OnStartFailed(failed.Error, now);
                break;
            case NodeLifeInput.ManagerFailed failed:
                _manager?.OnStartFailed(new OperationCanceledException(), now);
                End(failed.Error);
                break;
            case NodeLifeInput.Closed closed:
                OnClosed(_ending!, closed.Error);
                break;
            default:
                _manager?.Process(input, now);
                break;
        }
    }

    // Starts and stops components while the node is in a cluster and not shutting down.
    private void Advance(ManagerLifeMachine manager, DateTimeOffset now)
    {
        if (now >= JoinsAgainAt)
        {
            JoinAgain("the node was removed from the cluster while it was offline or unreachable");
            return;
        }

        manager.Advance(now);
        bool waitsForManager = manager.Role == NodeRole.Manager && !manager.HasTried;

        // Hold back a new manager's agent, which has no tasks yet, so that a rejected manager leaves no trace in the cluster.
        if (_agent == PartState.Off && (!IsNew || _isUsed || !waitsForManager))
        {
            _agent = PartState.Starting;
            _outputs.Add(new NodeLifeOutput.StartAgent(IsAlone: _enter.ForcesNewCluster));
        }

        if (_call == UserCall.Enter && _agent == PartState.On)
        {
            _startDeadline ??= now + startTimeout;
            if (!waitsForManager || now >= _startDeadline)
            {
                EndCall(null);
            }
        }
        else if (IsLeaving && (_leave == LeaveStep.Force || manager.IsOut))
        {
            End(null, endsTasks: true, deletesState: true);
        }
        else if (IsLeaving && _leave == LeaveStep.RequestDemotion && manager.Role == NodeRole.Manager)
        {
            _leave = LeaveStep.WaitForDemotion;
            _outputs.Add(new NodeLifeOutput.Demote());
        }
        else if (IsLeaving && _leave == LeaveStep.WaitForDemotion && !manager.MustWork)
        {
            _leave = LeaveStep.Demoted;
        }
    }

    // Stop the agent first, so that it can still report to the local manager.
    private void AdvanceEnding(Ending ending)
    {
        if (_agent == PartState.On)
        {
            _agent = PartState.Stopping;
            _outputs.Add(new NodeLifeOutput.StopAgent(ending.EndsTasks));
        }
        else if (_agent == PartState.Off && _manager is { IsOff: false })
        {
            _manager.Stop();
        }
        else if (_agent == PartState.Off)
        {
            _stage = Stage.Closing;
            if (ending.IsFailure && _manager is not null && _origin == IdentityOrigin.Joined && !_isUsed)
            {
                _outputs.Add(new NodeLifeOutput.DeleteIdentity());
            }

            _outputs.Add(new NodeLifeOutput.Close(ending.DeletesState));
        }
    }

    private void Load(NodeLifeInput.Enter enter)
    {
        _stage = Stage.Loading;
        _call = UserCall.Enter;
        _enter = enter;
        _startDeadline = null;
        _outputs.Add(new NodeLifeOutput.LoadIdentity());
    }

    private void CancelStart()
    {
        var cancelled = new OperationCanceledException("node startup was canceled");
        Ending ending = End(cancelled);
        if (ending.EntersAgain)
        {
            _ending = ending with { EntersAgain = false, Error = cancelled };
        }
    }

    private void OnEntered(NodeLifeInput.Entered entered)
    {
        _stage = Stage.Open;
        _origin = entered.Origin;
        _isUsed = false;
        _hadSession &= !IsNew;
        _copySince = null;
        _manager = new ManagerLifeMachine(entered.Role, entered.HasManagerData, _enter.LeaderSelectsManagers, _outputs);
        if (_ending is null)
        {
            _outputs.Add(new NodeLifeOutput.StartRenewal());
        }
    }

    // A promoted node that the other managers haven't accepted, or whose log failed, keeps running its tasks. Its next certificate may have
    // a different role.
    private bool CanContinueAfter(NodeLifeInput.ManagerFailed failed)
    {
        bool isLogFailure =
            !_enter.ForcesNewCluster
            && (ManagerLifeMachine.NeedsNewLog(failed.Error) || failed.Error.InnerException is LogIOException or RaftStateException);
        bool isLate = _enter.WaitsForCluster && failed.Error is SwarmException { Code: SwarmErrorCode.DeadlineExceeded };
        bool worksWithOthers = _origin switch
        {
            IdentityOrigin.Loaded => true,
            IdentityOrigin.LoadedAsMember => isLogFailure,
            IdentityOrigin.Joined => isLate,
            _ => false,
        };
        return failed.Error is OperationCanceledException || _call != UserCall.Enter || (failed.KnowsOthers && worksWithOthers);
    }

    private void OnCopyFound()
    {
        if (_enter.JoinsAgain)
        {
            JoinAgain(NodeInstances.CopyMessage);
        }
        else if (_manager is not null && _ending is null && !IsLeaving)
        {
            string advice = $"{NodeInstances.CopyMessage}. Stop this process, empty its state directory, and join it as a new node";
            _outputs.Add(new NodeLifeOutput.Interrupted(advice));
            End(new SwarmException(SwarmErrorCode.FailedPrecondition, advice), endsTasks: true);
        }
    }

    private void JoinAgain(string reason)
    {
        if (_manager is not null && _ending is null && !IsLeaving)
        {
            _outputs.Add(new NodeLifeOutput.Interrupted($"{reason}. The node will delete its state and rejoin its peers as a new node"));
            _ending = End(null, endsTasks: true, deletesState: true) with { EntersAgain = true };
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
        else if (force && CanEnter && _outside is SwarmNodeState.Locked or SwarmNodeState.Failed)
        {
            _stage = Stage.Open;
            _call = UserCall.Leave;
            _leave = LeaveStep.Force;
            End(null, deletesState: true);
        }
        else
        {
            Reject(UserCall.Leave, "the node is not running. Start it before leaving the cluster.");
        }
    }

    private void OnClosed(Ending ending, Exception? error)
    {
        _outside = GetStateAfter(ending, error);
        _stage = ending.IsFinal ? Stage.Stopped : Stage.Closed;
        _manager = null;
        _ending = null;
        if (ending.EntersAgain && !ending.IsFinal && error is null)
        {
            // A pending Enter request keeps waiting.
            _outputs.Add(new NodeLifeOutput.ResetOptions());
            Load(_enter with { Otherwise = ending.DeletesState ? EntryKind.Join : EntryKind.None, ForcesNewCluster = false });
            return;
        }

        if (ending.EntersAgain && error is not null && _call == UserCall.None)
        {
            _outside = SwarmNodeState.Failed;
            _outputs.Add(new NodeLifeOutput.Interrupted(error.Message));
        }

        if (_call == UserCall.Enter)
        {
            EndCall(GetStartError(ending, error));
        }
        else if (_call == UserCall.Pause)
        {
            EndCall(ending.IsFinal ? new OperationCanceledException("the node was stopped") : error);
        }
        else if (IsLeaving)
        {
            EndCall(ending.DeletesState ? error : new OperationCanceledException("the node was stopped before it left its cluster"));
        }

        if (ending.IsFinal)
        {
            _outputs.Add(new NodeLifeOutput.CallEnded(UserCall.Stop, error));
        }
    }

    private static Exception? GetStartError(Ending ending, Exception? closeError) =>
        ending switch
        {
            { Error: { } error } => error,
            { IsFinal: true } => new OperationCanceledException("the node was stopped during startup"),
            { EntersAgain: true } => closeError,
            _ => null,
        };

    private SwarmNodeState GetStateAfter(Ending ending, Exception? closeError) =>
        ending switch
        {
            { DeletesState: true } => closeError is null ? SwarmNodeState.NoCluster : SwarmNodeState.Failed,
            { IsFailure: true, Error: ManagerLockedException or { InnerException: ManagerLockedException } } => SwarmNodeState.Locked,
            _ when _manager is null => _outside,
            { Error: null } => _manager.State,
            { IsFailure: true } => IsNew && !_isUsed ? SwarmNodeState.NoCluster : SwarmNodeState.Failed,

            // Startup was canceled but the node kept its identity, so the user must still be able to unlock it or leave.
            _ => _outside == SwarmNodeState.Locked ? SwarmNodeState.Locked : SwarmNodeState.Failed,
        };

    // The first shutdown reason wins. Later calls can only escalate to stopping the tasks too.
    private Ending End(Exception? error, bool endsTasks = false, bool deletesState = false)
    {
        if (_ending is null)
        {
            _outputs.Add(new NodeLifeOutput.CancelAll());
            _ending = new Ending(error, endsTasks, deletesState);
            return _ending;
        }

        _ending = _ending with { EndsTasks = _ending.EndsTasks || endsTasks };
        return _ending;
    }

    private void EndCall(Exception? error)
    {
        _outputs.Add(new NodeLifeOutput.CallEnded(_call, error));
        _call = UserCall.None;
        _startDeadline = null;
    }

    private void Reject(UserCall call, string reason) =>
        _outputs.Add(new NodeLifeOutput.CallEnded(call, new SwarmException(SwarmErrorCode.FailedPrecondition, reason)));

    /// <summary>A shutdown in progress, which stops all components and then closes the cluster resources.</summary>
    /// <param name="Error">The error, if startup failed or was canceled.</param>
    /// <param name="EndsTasks">Whether to stop the node's tasks.</param>
    /// <param name="DeletesState">Whether the node leaves its cluster.</param>
    /// <param name="IsFinal">Whether the node stops permanently.</param>
    private sealed record Ending(Exception? Error, bool EndsTasks, bool DeletesState, bool IsFinal = false)
    {
        /// <summary>Gets whether the node automatically reenters its cluster afterward.</summary>
        public bool EntersAgain { get; init; }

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
