// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Hosting.Life;

/// <summary>
/// Decides when the manager part of a node starts and stops, and when its data is deleted. It executes the steps of
/// <see cref="ManagerRoleMachine"/>, one at a time. <see cref="NodeLifeMachine"/> creates a new instance each time the node enters a
/// cluster. Deterministic state machine without clock or I/O. Not thread-safe.
/// </summary>
/// <param name="followsRole">True if the manager part follows the role of the node. False if it starts only once, with a log in
/// memory.</param>
/// <param name="role">The role in the certificate of the node.</param>
/// <param name="hasData">True if the node has data of a manager.</param>
/// <param name="outputs">Receives the actions to execute, in order.</param>
internal sealed class ManagerPartMachine(bool followsRole, NodeRole role, bool hasData, List<NodeLifeOutput> outputs)
{
    private readonly ManagerRoleMachine _steps = new();
    private PartState _state;
    private bool _mustStart = role == NodeRole.Manager;
    private bool _mustStop;
    private bool _isCancelled;
    private bool _isDeletingData;
    private DateTimeOffset? _retryDeletion;

    /// <summary>Gets or sets the role in the certificate of the node.</summary>
    public NodeRole Role { get; set; } = role;

    /// <summary>Gets whether the managers removed the complete node from the cluster, and not only its manager.</summary>
    public bool IsNodeRemoved { get; private set; }

    /// <summary>Gets whether the manager part is running.</summary>
    public bool IsOn => _state == PartState.On && !_mustStop;

    /// <summary>Gets whether there is no manager part, and no work in progress for it.</summary>
    public bool IsOff => _state == PartState.Off && !_isDeletingData;

    /// <summary>Gets whether the node has no manager part and no data of a manager.</summary>
    public bool IsGone => IsOff && !hasData;

    /// <summary>Gets whether the first start of the manager part has ended, with any result.</summary>
    public bool HasTried { get; private set; }

    /// <summary>Gets the time of the next step. Null if no step waits for a time.</summary>
    public DateTimeOffset? NextDue { get; private set; }

    /// <summary>Selects the next action while the node is running.</summary>
    public void Advance(DateTimeOffset now)
    {
        NextDue = null;
        if (_state == PartState.Starting)
        {
            if (followsRole && !_isCancelled && (Role != NodeRole.Manager || _steps.IsMemberRemoved))
            {
                _isCancelled = true;
                outputs.Add(new NodeLifeOutput.CancelManagerStart());
            }
        }
        else if (_state == PartState.Stopping || _isDeletingData)
        {
            // The next step starts after this one.
        }
        else if (followsRole)
        {
            ManagerPartState part = _state == PartState.Off ? ManagerPartState.None
                : IsOn ? ManagerPartState.Running : ManagerPartState.Ended;
            Execute(_steps.Next(Role, part, now), now);
        }
        else if (_mustStart)
        {
            Start();
        }
    }

    /// <summary>Stops the manager part, because the node stops or leaves. A start must already be cancelled.</summary>
    public void Stop()
    {
        if (_state == PartState.On)
        {
            _state = PartState.Stopping;
            outputs.Add(new NodeLifeOutput.StopManager());
        }
    }

    /// <summary>The manager part is running.</summary>
    public void OnStarted(bool isNews, DateTimeOffset now)
    {
        (_state, HasTried) = (PartState.On, true);
        _steps.OnStarted(now);
        if (Role == NodeRole.Manager && !_steps.IsMemberRemoved)
        {
            outputs.Add(new NodeLifeOutput.ManagerWorks(isNews));
        }
    }

    /// <summary>The manager part could not start. The next attempt follows after a delay.</summary>
    public void OnStartFailed(Exception error, DateTimeOffset now)
    {
        (_state, HasTried) = (PartState.Off, true);
        if (error is OperationCanceledException)
        {
            // The role or the membership changed during the start. It decides the next step.
        }
        else if (error is SwarmException e && RpcErrors.IsNodeRemovedError(e.Code, e.Message))
        {
            _steps.OnNodeRemoved(now);
            outputs.Add(new NodeLifeOutput.ManagerFailed(error, ManagerRoleMachine.MaxRetryDelay, WasRunning: false));
            OnNodeRemoved();
        }
        else
        {
            outputs.Add(new NodeLifeOutput.ManagerFailed(error, _steps.OnFailed(error, now), WasRunning: false));
        }
    }

    /// <summary>The log of the running manager part failed.</summary>
    public void OnLogFailed(Exception error, DateTimeOffset now)
    {
        if (IsOn)
        {
            _mustStop = true;
            outputs.Add(new NodeLifeOutput.ManagerFailed(error, _steps.OnFailed(error, now), WasRunning: true));
        }
    }

    /// <summary>The manager part has stopped.</summary>
    public void OnStopped() => (_state, _mustStop) = (PartState.Off, false);

    /// <summary>The managers removed this member from the Raft group.</summary>
    public void OnMemberRemoved(bool withNode)
    {
        if (!followsRole || _steps.IsMemberRemoved || _state is PartState.Off or PartState.Stopping)
        {
            return;
        }

        if (withNode)
        {
            OnNodeRemoved();
        }
        else
        {
            outputs.Add(new NodeLifeOutput.MemberRemoved());
        }

        _steps.OnMemberRemoved();
        _mustStop = true;
    }

    /// <summary>A manager rejected this node, because it was removed from the cluster.</summary>
    public void OnNodeRemoved()
    {
        if (!IsNodeRemoved)
        {
            IsNodeRemoved = true;
            outputs.Add(new NodeLifeOutput.NodeRemoved());
        }
    }

    /// <summary>A manager accepted this node, so an earlier rejection was not the decision of the cluster.</summary>
    public void OnNodeAccepted() => IsNodeRemoved = false;

    /// <summary>The data of the manager was deleted, or the deletion failed.</summary>
    public void OnDataDeleted(Exception? error, DateTimeOffset now)
    {
        _isDeletingData = false;
        if (error is not null)
        {
            TimeSpan delay = _steps.OnFailed(error, now) ?? ManagerRoleMachine.MaxRetryDelay;
            _retryDeletion = now + delay;
            outputs.Add(new NodeLifeOutput.ManagerFailed(error, delay, WasRunning: false));
            return;
        }

        hasData = false;
        bool isNewMember = Role == NodeRole.Manager;

        // A removed member was probably demoted. Its next certificate shows whether it must join again.
        bool mustAskForRole = isNewMember && !IsNodeRemoved;
        _steps.OnDataDeleted(mustAskForRole ? ManagerRoleMachine.RoleWait : TimeSpan.Zero, now);
        outputs.Add(new NodeLifeOutput.ManagerEnded(IsWorker: !isNewMember));
        if (mustAskForRole)
        {
            outputs.Add(new NodeLifeOutput.RenewCertificate());
        }
    }

    private void Execute(ManagerRoleStep step, DateTimeOffset now)
    {
        switch (step)
        {
            case ManagerRoleStep.Stop:
                Stop();
                break;
            case ManagerRoleStep.Wait wait:
                NextDue = now + wait.Time;
                break;
            case ManagerRoleStep.Start:
                Start();
                break;
            case ManagerRoleStep.BecomeWorker when !hasData:
                _steps.OnDataDeleted(TimeSpan.Zero, now);
                break;
            case ManagerRoleStep.BecomeNewMember or ManagerRoleStep.BecomeWorker when now < _retryDeletion:
                NextDue = _retryDeletion;
                break;
            case ManagerRoleStep.BecomeNewMember or ManagerRoleStep.BecomeWorker:
                (_isDeletingData, _retryDeletion) = (true, null);
                outputs.Add(new NodeLifeOutput.DeleteManagerData());
                break;
            default:
                break;
        }
    }

    private void Start()
    {
        (_state, _mustStart, _mustStop, _isCancelled) = (PartState.Starting, false, false, false);
        hasData = followsRole;
        outputs.Add(new NodeLifeOutput.StartManager());
    }
}
