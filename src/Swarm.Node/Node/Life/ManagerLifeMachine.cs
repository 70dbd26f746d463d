// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Raft;
using Swarm.Raft.Storage;
using Swarm.Rpc;

namespace Swarm.Hosting.Life;

/// <summary>
/// The part of <see cref="NodeLifeMachine"/> that exists once for each stay in a cluster. It decides when the manager part starts and stops,
/// and when its data is deleted. This depends on the role in the certificate, the membership in the Raft group and earlier failures.
/// </summary>
/// <param name="role">The role in the certificate of the node.</param>
/// <param name="hasData">True if the node has data of a manager.</param>
/// <param name="requestsNewLog">True if the leader selects the managers. A manager whose log is unusable then requests its demotion.</param>
/// <param name="outputs">Receives the actions to execute, in order.</param>
internal sealed class ManagerLifeMachine(NodeRole role, bool hasData, bool requestsNewLog, List<NodeLifeOutput> outputs)
{
    /// <summary>The time that a removed member waits for its next certificate. It was probably demoted.</summary>
    public static readonly TimeSpan RoleWait = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The time in which another manager can accept a node that one manager calls removed. That manager may have formed a new cluster alone,
    /// while the others still elect their leader.
    /// </summary>
    public static readonly TimeSpan RemovalWait = TimeSpan.FromSeconds(30);

    /// <summary>The delay before each request for a new log.</summary>
    public static readonly TimeSpan NewLogDelay = TimeSpan.FromSeconds(5);

    // Each further failure doubles the delay.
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
        CancellingStart,
        Running,

        // The manager part exists, but its log failed or its member was removed.
        MustStop,
        Stopping,
        DeletingData,
    }

    private enum Data
    {
        None,
        Usable,

        // No start can succeed. The manager gets a new log after a demotion.
        Damaged,

        // The Raft id in the data cannot be used again.
        OfRemovedMember,
    }

    /// <summary>Gets the role in the certificate of the node.</summary>
    public NodeRole Role { get; private set; } = role;

    /// <summary>Gets whether the managers removed the complete node from the cluster, and not only its manager.</summary>
    public bool IsNodeRemoved => RemovalIsCertainAt is not null;

    /// <summary>Gets the time from which the removal of the node counts as the decision of its cluster. Null if it was not removed.</summary>
    public DateTimeOffset? RemovalIsCertainAt { get; private set; }

    /// <summary>Gets whether the first start of the manager part has ended, with any result.</summary>
    public bool HasTried { get; private set; }

    /// <summary>Gets the time of the next step. Null if no step waits for a time.</summary>
    public DateTimeOffset? NextDue { get; private set; }

    /// <summary>Gets whether there is no manager part, and no work in progress for it.</summary>
    public bool IsOff => _activity == Activity.Off;

    /// <summary>Gets whether the node can leave without a demotion: it is a worker, or it was removed.</summary>
    public bool IsOut => (Role != NodeRole.Manager && IsOff && _data == Data.None) || (IsNodeRemoved && _activity != Activity.Running);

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

    /// <summary>Gets whether the node is a manager, and was not removed from the Raft group.</summary>
    public bool MustWork => Role == NodeRole.Manager && _data != Data.OfRemovedMember;

    /// <summary>
    /// Gets whether a manager can never continue with its log: it contradicts the leader, or no start could repair it. The next start
    /// repairs lost entries, and other failures of the disk can end, for example if it was full.
    /// </summary>
    public static bool NeedsNewLog(Exception failure) =>
        (failure is SwarmException ? failure.InnerException : failure)
            is RaftStateException { HasLostEntries: false }
                or LogCorruptedException;

    /// <summary>Processes an event of the manager part, of the certificate or of the agent. Ignores other inputs.</summary>
    public void Process(NodeLifeInput input, DateTimeOffset now)
    {
        switch (input)
        {
            case NodeLifeInput.ManagerLogFailed failed when _activity == Activity.Running:
                _activity = Activity.MustStop;
                outputs.Add(new NodeLifeOutput.ManagerFailed(failed.Error, DelayNextStart(failed.Error, now), WasRunning: true));
                break;
            case NodeLifeInput.ManagerStopped:
                _activity = Activity.Off;
                break;
            case NodeLifeInput.ManagerDataDeleted { Error: { } error }:
                TimeSpan delay = DelayNextStart(error, now) ?? MaxRetryDelay;
                _activity = Activity.Off;
                _nextDeletion = now + delay;
                outputs.Add(new NodeLifeOutput.ManagerFailed(error, delay, WasRunning: false));
                break;
            case NodeLifeInput.ManagerDataDeleted:
                OnDataDeleted(now);
                break;
            case NodeLifeInput.MemberRemoved removed when _data != Data.OfRemovedMember:
                OnMemberRemoved(removed.WithNode, now);
                break;
            case NodeLifeInput.NewLogRejected rejected when _data == Data.Damaged:
                _nextLogRequest = now + NewLogDelay;
                outputs.Add(new NodeLifeOutput.NewLogRejected(rejected.Error));
                break;
            case NodeLifeInput.CertificateRenewed renewed:
                Role = renewed.Role;
                break;
            case NodeLifeInput.SessionOpened:
                // A manager accepted this node, so an earlier rejection was not the decision of the cluster.
                RemovalIsCertainAt = null;
                break;
            case NodeLifeInput.NodeRejected:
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
            case Activity.Starting when !MustWork:
                Begin(Activity.CancellingStart, new NodeLifeOutput.CancelManagerStart());
                break;
            case Activity.Running when !MustWork:
            case Activity.MustStop:
                Stop();
                break;
            case Activity.Off when !MustWork && _data == Data.None:
                // After a promotion, a worker does not wait any longer.
                _nextStart = now;
                break;
            case Activity.Off when !MustWork && now < _nextDeletion:
                NextDue = _nextDeletion;
                break;
            case Activity.Off when !MustWork:
                Begin(Activity.DeletingData, new NodeLifeOutput.DeleteManagerData());
                break;
            case Activity.Off when _data == Data.Damaged && now >= _nextLogRequest:
                _nextLogRequest = null;
                outputs.Add(new NodeLifeOutput.RequestNewLog());
                break;
            case Activity.Off when _data == Data.Damaged:
                NextDue = _nextLogRequest;
                break;
            case Activity.Off when now < _nextStart:
                NextDue = _nextStart;
                break;
            case Activity.Off:
                _data = Data.Usable;
                Begin(Activity.Starting, new NodeLifeOutput.StartManager());
                break;
        }
    }

    /// <summary>Stops the manager part if it exists. A start must already be cancelled.</summary>
    public void Stop()
    {
        if (_activity is Activity.Running or Activity.MustStop)
        {
            Begin(Activity.Stopping, new NodeLifeOutput.StopManager());
        }
    }

    public void OnStarted(bool isNews, DateTimeOffset now)
    {
        _activity = _data == Data.OfRemovedMember ? Activity.MustStop : Activity.Running;
        _runningSince = now;
        HasTried = true;
        if (MustWork)
        {
            outputs.Add(new NodeLifeOutput.ManagerWorks(isNews));
        }
    }

    /// <summary>The manager part could not start. The next attempt follows after a delay, except after a cancellation.</summary>
    public void OnStartFailed(Exception error, DateTimeOffset now)
    {
        _activity = Activity.Off;
        HasTried = true;
        if (error is SwarmException e && RpcErrors.IsNodeRemovedError(e.Code, e.Message))
        {
            _nextStart = now + MaxRetryDelay;
            outputs.Add(new NodeLifeOutput.ManagerFailed(error, MaxRetryDelay, WasRunning: false));
            OnNodeRemoved(now + RemovalWait);
        }
        else if (error is not OperationCanceledException)
        {
            outputs.Add(new NodeLifeOutput.ManagerFailed(error, DelayNextStart(error, now), WasRunning: false));
        }
    }

    private void Begin(Activity activity, NodeLifeOutput output)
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

        _data = Data.OfRemovedMember;
        _activity = _activity == Activity.Running ? Activity.MustStop : _activity;
        if (withNode)
        {
            // A majority of the other members has said so.
            OnNodeRemoved(now);
        }
        else
        {
            outputs.Add(new NodeLifeOutput.MemberRemoved());
        }
    }

    private void OnNodeRemoved(DateTimeOffset certainAt)
    {
        if (!IsNodeRemoved)
        {
            outputs.Add(new NodeLifeOutput.NodeRemoved());
        }

        if (RemovalIsCertainAt is null || certainAt < RemovalIsCertainAt)
        {
            RemovalIsCertainAt = certainAt;
        }
    }

    private void OnDataDeleted(DateTimeOffset now)
    {
        _activity = Activity.Off;
        _data = Data.None;
        _failures = 0;
        _nextStart = now;
        outputs.Add(new NodeLifeOutput.ManagerEnded(IsWorker: Role != NodeRole.Manager));

        // A removed member was probably demoted. Its next certificate shows whether it must join again.
        if (Role == NodeRole.Manager && !IsNodeRemoved)
        {
            _nextStart = now + RoleWait;
            outputs.Add(new NodeLifeOutput.RenewCertificate());
        }
    }

    // Returns null if a start cannot help.
    private TimeSpan? DelayNextStart(Exception failure, DateTimeOffset now)
    {
        if (NeedsNewLog(failure))
        {
            _data = _data == Data.Usable ? Data.Damaged : _data;
            _nextLogRequest = requestsNewLog ? now + NewLogDelay : null;
            return null;
        }

        // A manager that worked for a long time starts again quickly. If a disk stays full, each start fails soon.
        _failures = now - _runningSince > MaxRetryDelay ? 0 : _failures;
        _runningSince = null;
        _failures++;
        TimeSpan delay = ExponentialBackoff.GetDelay(FirstRetryDelay, MaxRetryDelay, _failures);
        _nextStart = now + delay;
        return delay;
    }
}
