// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;
using Swarm.Raft;
using Swarm.Raft.Storage;

namespace Swarm.Hosting.Life;

/// <summary>
/// Decides how a node enters its cluster, when its agent and its manager part start and stop, and how the node leaves. The agent of a node
/// that was in the cluster before never waits for the manager part. Deterministic state machine without clock or I/O. Not thread-safe.
/// </summary>
/// <param name="startTimeout">The maximum time that a start waits for the manager part while the agent is already running.</param>
internal sealed class NodeLifeMachine(TimeSpan startTimeout)
{
    /// <summary>
    /// The time for which managers must reject a node as a copy. After a crash, a manager can still report the session of the former program.
    /// The node is then DOWN in a shorter time, and the managers accept it.
    /// </summary>
    public static readonly TimeSpan CopyWait = TimeSpan.FromMinutes(1);

    private readonly List<NodeLifeOutput> _outputs = [];
    private Stage _stage;
    private PartState _agent;
    private NodeLifeInput.Enter _enter = new(EntryKind.None);
    private DateTimeOffset? _startDeadline;
    private Ending? _ending;

    // The call that waits for its result. It is never Stop: a permanent stop interrupts the other calls, and is a part of the ending.
    private UserCall _call;
    private LeaveStep _leave;

    // The state that the node reports while it is in no cluster.
    private SwarmNodeState _outside;

    // Null while the node is in no cluster.
    private ManagerLifeMachine? _manager;
    private IdentityOrigin _origin;

    // Whether the cluster uses the node: its agent or its manager part was running, or the other managers accepted it.
    private bool _isUsed;

    // Whether the node had a session since the user started it, or since it joined as a new node.
    private bool _hadSession;
    private DateTimeOffset? _copySince;

    // The stages in their order. After Closing, the node is Closed again, or Stopped permanently.
    private enum Stage
    {
        Closed,
        Loading,
        CreatingIdentity,
        Open,
        Closing,
        Stopped,
    }

    // Has a meaning only during the call Leave.
    private enum LeaveStep
    {
        RequestDemotion,
        WaitForDemotion,

        // The demotion stops the manager part, which can still have the response to the request. So an error no longer means a rejection.
        Demoted,
        Force,
    }

    /// <summary>Gets the relation between the node and its cluster.</summary>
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

    /// <summary>Gets the phase of the node's parts.</summary>
    public SwarmNodePhase Phase { get; private set; }

    /// <summary>Gets whether the node can load its identity, or create or join a cluster now.</summary>
    public bool CanEnter => _stage == Stage.Closed;

    /// <summary>Gets whether the node was stopped permanently.</summary>
    public bool IsStopped => _stage == Stage.Stopped;

    /// <summary>Gets whether the node is stopping because it left its cluster, or was rejected as a copy.</summary>
    public bool WillNotReturn => _ending is { DeletesState: true } or { EndsTasks: true, IsFinal: false };

    /// <summary>Gets the time of the next <see cref="NodeLifeInput.Ticked"/>. Null if no timer is needed.</summary>
    public DateTimeOffset? NextDue => _ending is null ? Earlier(Earlier(_startDeadline, JoinsAgainAt), _manager?.NextDue) : null;

    // An operator who removes a running node wants it to stay away. A program that starts again must find its cluster. So must an
    // ephemeral node after a partition.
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
                _outputs.Add(new NodeLifeOutput.Interrupted("this machine has another address. The node starts its parts again"));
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
                EndCall(new OperationCanceledException("the node stays in its cluster"));
                break;
            case NodeLifeInput.DemotionFailed failed when IsLeaving && _ending is null && _leave == LeaveStep.WaitForDemotion:
                EndCall(failed.Error);
                break;
            case NodeLifeInput.Pause when IsRunning:
                _call = UserCall.Pause;
                End(null);
                break;
            case NodeLifeInput.Pause when _call != UserCall.Pause:
                Reject(UserCall.Pause, "the node is not running, or it is leaving its cluster");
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

    // Starts and stops the parts of a node that is in a cluster and stays there.
    private void Advance(ManagerLifeMachine manager, DateTimeOffset now)
    {
        if (now >= JoinsAgainAt)
        {
            JoinAgain("the node was removed from the cluster while it was off or not reachable");
            return;
        }

        manager.Advance(now);
        bool waitsForManager = manager.Role == NodeRole.Manager && !manager.HasTried;

        // A new manager has no tasks yet. If the other managers reject it, nothing of it must be left in the cluster.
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

    // Stops the agent first, so that it can still report to the manager part of this node.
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
        var cancelled = new OperationCanceledException("the start of the node was cancelled");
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

    // The node was promoted, but the other managers have not accepted it. Or its log failed. Its tasks continue, and its next certificate
    // can have another role.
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
            string advice = $"{NodeInstances.CopyMessage}. Stop this program, empty its state directory, and let it join as a new node";
            _outputs.Add(new NodeLifeOutput.Interrupted(advice));
            End(new SwarmException(SwarmErrorCode.FailedPrecondition, advice), endsTasks: true);
        }
    }

    private void JoinAgain(string reason)
    {
        if (_manager is not null && _ending is null && !IsLeaving)
        {
            _outputs.Add(new NodeLifeOutput.Interrupted($"{reason}. The node deletes its state, and joins its peers as a new node"));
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
            Reject(UserCall.Leave, "the node is not running. Start it, then let it leave.");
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
            // A start that has not ended continues to wait.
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
            { IsFinal: true } => new OperationCanceledException("the node was stopped during its start"),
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

            // The start was cancelled, but the node still has its identity. So the user must be able to unlock it again, or to let it leave.
            _ => _outside == SwarmNodeState.Locked ? SwarmNodeState.Locked : SwarmNodeState.Failed,
        };

    // The first reason for the end stays. A later call can only add that the tasks end, too.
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

    /// <summary>The end of a stay in a cluster: all parts stop, then everything is closed.</summary>
    /// <param name="Error">The reason if the start failed or was cancelled.</param>
    /// <param name="EndsTasks">Whether the tasks of the node stop.</param>
    /// <param name="DeletesState">Whether the node leaves its cluster.</param>
    /// <param name="IsFinal">Whether the node stops permanently.</param>
    private sealed record Ending(Exception? Error, bool EndsTasks, bool DeletesState, bool IsFinal = false)
    {
        /// <summary>Gets whether the node enters its cluster again by itself.</summary>
        public bool EntersAgain { get; init; }

        public bool IsFailure => Error is not (null or OperationCanceledException);
    }
}

/// <summary>The state of a part of a node: its agent or its manager part.</summary>
internal enum PartState
{
    /// <summary>The part does not exist.</summary>
    Off,

    Starting,

    /// <summary>The part is running.</summary>
    On,

    Stopping,
}
