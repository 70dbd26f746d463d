// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Raft;
using Swarm.Raft.Storage;
using Swarm.Rpc;

namespace Swarm.Hosting.Lifecycle;

/// <summary>
/// Decides when to start and stop the local manager and delete its data, based on the certificate's role, Raft membership and past
/// failures. <see cref="NodeLifecycleMachine"/> creates an instance each time the node enters a cluster.
/// </summary>
/// <param name="role">The role in the node's certificate.</param>
/// <param name="hasData">Whether the node has stored manager data.</param>
/// <param name="requestsNewLog">
/// Whether a manager with an unusable log requests its own demotion. Set when the leader selects the managers.
/// </param>
/// <param name="outputs">Receives the actions to execute, in order.</param>
internal sealed class ManagerLifecycleMachine(NodeRole role, bool hasData, bool requestsNewLog, List<NodeLifecycleOutput> outputs)
{
    /// <summary>How long a member removed from the Raft group waits for a new certificate, since it was probably demoted.</summary>
    public static readonly TimeSpan RoleWait = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long to wait for another manager to accept the node after one reports it as removed. That manager may have formed a new cluster
    /// by itself while the others are still electing a leader.
    /// </summary>
    public static readonly TimeSpan RemovalWait = TimeSpan.FromSeconds(30);

    /// <summary>The delay before each request for a new log.</summary>
    public static readonly TimeSpan NewLogDelay = TimeSpan.FromSeconds(5);

    // Doubles with each consecutive failure.
    private static readonly TimeSpan FirstRetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromMinutes(1);

    private Activity _activity;
    private Data _data = hasData ? Data.Usable : Data.None;
    private int _failures;
    private DateTimeOffset? _runningSince;
    private DateTimeOffset _nextStart;
    private DateTimeOffset _nextDeletion;

    // Null if no request is needed, or if one is in progress or was accepted.
    private DateTimeOffset? _nextLogRequest;

    private enum Activity
    {
        Off,
        Starting,
        CancelingStart,
        Running,

        // The manager is still up, but its log failed or it was removed from the Raft group.
        MustStop,
        Stopping,
        DeletingData,
    }

    private enum Data
    {
        None,
        Usable,

        // The manager cannot start with this log, and must be demoted to get a new one.
        Corrupt,

        // The stored Raft ID cannot be reused.
        FromRemovedMember,
    }

    /// <summary>Gets the role in the node's certificate.</summary>
    public NodeRole Role { get; private set; } = role;

    /// <summary>Gets whether the node was removed from the cluster, not just from the Raft group.</summary>
    public bool IsNodeRemoved => RemovalConfirmedAt is not null;

    /// <summary>Gets the time when the node's removal is considered confirmed, or null if it was not removed.</summary>
    public DateTimeOffset? RemovalConfirmedAt { get; private set; }

    /// <summary>Gets whether the first attempt to start the manager has completed, successfully or not.</summary>
    public bool HasTried { get; private set; }

    /// <summary>Gets the time when the next step is due, or null if none is scheduled.</summary>
    public DateTimeOffset? NextDue { get; private set; }

    /// <summary>Gets whether the manager is stopped, with no operation in progress.</summary>
    public bool IsOff => _activity == Activity.Off;

    /// <summary>Gets whether the node can leave without a demotion: it is a worker, or it was removed.</summary>
    public bool CanLeaveWithoutDemotion =>
        (Role != NodeRole.Manager && IsOff && _data == Data.None) || (IsNodeRemoved && _activity != Activity.Running);

    public SwarmNodeState State
    {
        get
        {
            if (IsNodeRemoved)
            {
                return SwarmNodeState.Removed;
            }

            if (Role == NodeRole.Manager)
            {
                return SwarmNodeState.Manager;
            }

            return SwarmNodeState.Worker;
        }
    }

    /// <summary>
    /// Gets whether the manager should be running: the node has the manager role and has not been removed from the Raft group.
    /// </summary>
    public bool ShouldRun => Role == NodeRole.Manager && _data != Data.FromRemovedMember;

    /// <summary>
    /// Checks whether the log is permanently unusable because it conflicts with the leader's or is corrupt beyond repair. Lost entries are
    /// repaired on the next start, and other failures, such as a full disk, may be transient.
    /// </summary>
    public static bool NeedsNewLog(Exception failure)
    {
        Exception? cause = failure is SwarmException ? failure.InnerException : failure;
        return cause is LogCorruptedException || (cause is RaftStateException state && !state.HasLostEntries);
    }

    /// <summary>Handles manager, certificate and agent events, and ignores other inputs.</summary>
    public void Process(NodeLifecycleInput input, DateTimeOffset now)
    {
        switch (input)
        {
            case NodeLifecycleInput.ManagerLogFailed failed when _activity == Activity.Running:
                _activity = Activity.MustStop;
                outputs.Add(new NodeLifecycleOutput.ManagerFailed(failed.Error, DelayNextStart(failed.Error, now), WasRunning: true));
                break;
            case NodeLifecycleInput.ManagerStopped:
                _activity = Activity.Off;
                break;
            case NodeLifecycleInput.ManagerDataDeleted { Error: { } error }:
                TimeSpan delay = DelayNextStart(error, now) ?? MaxRetryDelay;
                _activity = Activity.Off;
                _nextDeletion = now + delay;
                outputs.Add(new NodeLifecycleOutput.ManagerFailed(error, delay, WasRunning: false));
                break;
            case NodeLifecycleInput.ManagerDataDeleted:
                OnDataDeleted(now);
                break;
            case NodeLifecycleInput.MemberRemoved removed when _data != Data.FromRemovedMember:
                OnMemberRemoved(removed.WithNode, now);
                break;
            case NodeLifecycleInput.NewLogRejected rejected when _data == Data.Corrupt:
                _nextLogRequest = now + NewLogDelay;
                outputs.Add(new NodeLifecycleOutput.NewLogRejected(rejected.Error));
                break;
            case NodeLifecycleInput.CertificateRenewed renewed:
                Role = renewed.Role;
                break;
            case NodeLifecycleInput.SessionOpened:
                // A manager accepted this node, so any earlier rejection was not authoritative.
                RemovalConfirmedAt = null;
                break;
            case NodeLifecycleInput.NodeRejected:
                OnNodeRemoved(now + RemovalWait);
                break;
        }
    }

    /// <summary>Selects the next action while the node is running.</summary>
    public void Advance(DateTimeOffset now)
    {
        NextDue = null;

        switch (_activity)
        {
            case Activity.Starting when !ShouldRun:
                Begin(Activity.CancelingStart, new NodeLifecycleOutput.CancelManagerStart());
                break;
            case Activity.Running when !ShouldRun:
            case Activity.MustStop:
                Stop();
                break;
            case Activity.Off when !ShouldRun && _data == Data.None:
                // Clear the backoff, so that the manager starts immediately if this worker is promoted.
                _nextStart = now;
                break;
            case Activity.Off when !ShouldRun && now < _nextDeletion:
                NextDue = _nextDeletion;
                break;
            case Activity.Off when !ShouldRun:
                Begin(Activity.DeletingData, new NodeLifecycleOutput.DeleteManagerData());
                break;
            case Activity.Off when _data == Data.Corrupt && now >= _nextLogRequest:
                _nextLogRequest = null;
                outputs.Add(new NodeLifecycleOutput.RequestNewLog());
                break;
            case Activity.Off when _data == Data.Corrupt:
                NextDue = _nextLogRequest;
                break;
            case Activity.Off when now < _nextStart:
                NextDue = _nextStart;
                break;
            case Activity.Off:
                _data = Data.Usable;
                Begin(Activity.Starting, new NodeLifecycleOutput.StartManager());
                break;
        }
    }

    /// <summary>Stops the manager if it is running. Any pending start must already have been canceled.</summary>
    public void Stop()
    {
        if (_activity is Activity.Running or Activity.MustStop)
        {
            Begin(Activity.Stopping, new NodeLifecycleOutput.StopManager());
        }
    }

    public void OnStarted(bool isNews, DateTimeOffset now)
    {
        _activity = _data == Data.FromRemovedMember ? Activity.MustStop : Activity.Running;
        _runningSince = now;
        HasTried = true;
        if (ShouldRun)
        {
            outputs.Add(new NodeLifecycleOutput.ManagerRunning(isNews));
        }
    }

    /// <summary>Handles a failed manager start, scheduling a delayed retry unless it was canceled.</summary>
    public void OnStartFailed(Exception error, DateTimeOffset now)
    {
        _activity = Activity.Off;
        HasTried = true;
        if (error is SwarmException e && RpcErrors.IsNodeRemovedError(e.Code, e.Message))
        {
            _nextStart = now + MaxRetryDelay;
            outputs.Add(new NodeLifecycleOutput.ManagerFailed(error, MaxRetryDelay, WasRunning: false));
            OnNodeRemoved(now + RemovalWait);
        }
        else if (error is not OperationCanceledException)
        {
            outputs.Add(new NodeLifecycleOutput.ManagerFailed(error, DelayNextStart(error, now), WasRunning: false));
        }
    }

    private void Begin(Activity activity, NodeLifecycleOutput output)
    {
        _activity = activity;
        outputs.Add(output);
    }

    private void OnMemberRemoved(bool withNode, DateTimeOffset now)
    {
        if (_activity is Activity.Off or Activity.Stopping or Activity.DeletingData)
        {
            return;
        }

        _data = Data.FromRemovedMember;
        _activity = _activity == Activity.Running ? Activity.MustStop : _activity;
        if (withNode)
        {
            // Already confirmed by a majority of the other members.
            OnNodeRemoved(now);
        }
        else
        {
            outputs.Add(new NodeLifecycleOutput.MemberRemoved());
        }
    }

    private void OnNodeRemoved(DateTimeOffset certainAt)
    {
        if (!IsNodeRemoved)
        {
            outputs.Add(new NodeLifecycleOutput.NodeRemoved());
        }

        if (RemovalConfirmedAt is null || certainAt < RemovalConfirmedAt)
        {
            RemovalConfirmedAt = certainAt;
        }
    }

    private void OnDataDeleted(DateTimeOffset now)
    {
        _activity = Activity.Off;
        _data = Data.None;
        _failures = 0;
        _nextStart = now;
        outputs.Add(new NodeLifecycleOutput.ManagerEnded(IsWorker: Role != NodeRole.Manager));

        // The member was probably demoted. The renewed certificate's role shows whether it should rejoin.
        if (Role == NodeRole.Manager && !IsNodeRemoved)
        {
            _nextStart = now + RoleWait;
            outputs.Add(new NodeLifecycleOutput.RenewCertificate());
        }
    }

    // Returns null if retrying cannot help.
    private TimeSpan? DelayNextStart(Exception failure, DateTimeOffset now)
    {
        if (NeedsNewLog(failure))
        {
            _data = _data == Data.Usable ? Data.Corrupt : _data;
            _nextLogRequest = requestsNewLog ? now + NewLogDelay : null;
            return null;
        }

        // Reset the backoff only after a long run, since a persistent problem such as a full disk fails soon after each start.
        _failures = now - _runningSince > MaxRetryDelay ? 0 : _failures;
        _runningSince = null;
        _failures++;
        TimeSpan delay = ExponentialBackoff.GetDelay(FirstRetryDelay, MaxRetryDelay, _failures);
        _nextStart = now + delay;
        return delay;
    }
}
