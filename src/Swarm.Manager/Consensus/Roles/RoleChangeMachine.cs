// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// A deterministic state machine that reconciles each node's role with its desired role. This type is not thread-safe.
/// <para>Promotion is a single write, after which the node requests a manager certificate, joins the Raft group and becomes a voter once it
/// has caught up. A recently demoted node must first get its worker certificate.</para>
/// <para>Demotion removes the node from the Raft group first, because workers must not vote. Members whose node is a worker or has been
/// deleted are also removed.</para>
/// </summary>
internal sealed class RoleChangeMachine(TimeSpan retryDelay) : ILeaderMachine
{
    // After this many failed checks, poll a learner less often, since it may be offline.
    private const int MaxFrequentChecks = 100;
    private static readonly TimeSpan LearnerCheckInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan HandoverRetryDelay = TimeSpan.FromMilliseconds(250);

    private readonly TimerQueue<string> _timers = new();
    private readonly HashSet<string> _inProgress = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _members = new(StringComparer.Ordinal);
    private readonly HashSet<string> _learners = new(StringComparer.Ordinal);
    private readonly HashSet<string> _lost = new(StringComparer.Ordinal);

    // Failed checks per learner since the last membership change.
    private readonly Dictionary<string, int> _learnerChecks = new(StringComparer.Ordinal);
    private IStoreReader? _view;
    private bool _isLeader;

    public IReadOnlyCollection<ObjectKind> Kinds => [ObjectKind.Node];

    public DateTimeOffset? NextTimer => _timers.Next;

    public MachineOutputs Outputs { get; } = new();

    public void StartLeading(IStoreReader view, DateTimeOffset now)
    {
        StopLeading();
        _isLeader = true;
        OnReset(view, now);
    }

    public void StopLeading()
    {
        _isLeader = false;
        _inProgress.Clear();
        _timers.Clear(); // The next leader retries these changes.
    }

    public void OnReset(IStoreReader view, DateTimeOffset now)
    {
        _view = view;
        foreach (Node node in view.All<Node>())
        {
            Check(node.Id);
        }

        CheckMembers();
    }

    public void OnChanges(IStoreReader view, IEnumerable<StoreChange> changes, DateTimeOffset now)
    {
        _view = view;
        foreach (StoreChange change in changes)
        {
            if ((change.New ?? change.Old) is Node node)
            {
                Check(node.Id);
            }
        }
    }

    public void OnTimer(DateTimeOffset now)
    {
        while (_timers.TryTakeDue(now, out string nodeId))
        {
            Check(nodeId);
        }
    }

    /// <summary>Sets the nodes that lost their Raft membership without being demoted. Call this before the first leadership term.</summary>
    public void SetLostManagers(IEnumerable<string> nodeIds) => _lost.UnionWith(nodeIds);

    /// <summary>Processes the current members of the Raft group.</summary>
    /// <param name="nodeIds">The node IDs of all members.</param>
    /// <param name="learners">The node IDs of members that cannot vote yet.</param>
    public void OnMembers(IReadOnlyCollection<string> nodeIds, IReadOnlyCollection<string> learners)
    {
        // A check can itself write a no-op member update, which must not reset the backoff.
        if (!_members.SetEquals(nodeIds) || !_learners.SetEquals(learners))
        {
            _learnerChecks.Clear();
        }

        _members.Clear();
        _members.UnionWith(nodeIds);
        _learners.Clear();
        _learners.UnionWith(learners);
        CheckMembers();
    }

    /// <summary>Processes the result of <see cref="RoleOutput.AddVote"/>.</summary>
    /// <param name="isVoter">True if the member is now a voter; false if it has not caught up yet.</param>
    /// <param name="error">The error, or null on success.</param>
    public void OnVoteAdded(string nodeId, bool isVoter, SwarmException? error, DateTimeOffset now)
    {
        if (!_inProgress.Contains(nodeId))
        {
            return;
        }

        if (isVoter)
        {
            _inProgress.Remove(nodeId);
            _learners.Remove(nodeId);
            Check(nodeId);
        }
        else
        {
            int checks = _learnerChecks.GetValueOrDefault(nodeId) + 1;
            _learnerChecks[nodeId] = checks;
            RetryLater(nodeId, now, error is null && checks <= MaxFrequentChecks ? LearnerCheckInterval : retryDelay);
        }
    }

    /// <summary>Processes the result of a removal from the Raft group.</summary>
    public void OnRemoved(string nodeId, SwarmException? error, DateTimeOffset now)
    {
        if (!_inProgress.Contains(nodeId))
        {
            return;
        }

        if (error is null)
        {
            _members.Remove(nodeId);
            Outputs.Add(new RoleOutput.Write(nodeId, NodeRole.Worker));
        }
        else
        {
            // A new leader rejects removals until it has heard from the other members. Retry sooner for a stopping host, which cannot wait
            // long.
            RetryLater(nodeId, now, _view?.Get<Node>(nodeId)?.IsHandingOver() == true ? HandoverRetryDelay : retryDelay);
        }
    }

    /// <summary>Processes the result of a write.</summary>
    public void OnWritten(string nodeId, SwarmException? error, DateTimeOffset now)
    {
        if (!_inProgress.Contains(nodeId))
        {
            return;
        }

        if (error is not null)
        {
            RetryLater(nodeId, now, retryDelay);
        }
        else
        {
            // The desired role may have changed in the meantime. A lost manager can be promoted again.
            _inProgress.Remove(nodeId);
            _lost.Remove(nodeId);
            Check(nodeId);
        }
    }

    private void RetryLater(string nodeId, DateTimeOffset now, TimeSpan delay)
    {
        _inProgress.Remove(nodeId);
        _timers.Set(nodeId, now + delay);
    }

    private void CheckMembers()
    {
        foreach (string nodeId in _members)
        {
            Check(nodeId);
        }
    }

    private void Check(string nodeId)
    {
        Node? node = _view?.Get<Node>(nodeId);
        NodeRole desired = node?.Spec?.DesiredRole ?? NodeRole.Worker;

        // If the store has no nodes yet, the first manager will write them soon. Do not remove that manager.
        bool isStray = desired == NodeRole.Worker && _members.Contains(nodeId) && (node is not null || _view?.All<Node>().Any() == true);
        bool isDone = node is null || node.Role == desired;
        bool isLost = desired == NodeRole.Manager && _lost.Contains(nodeId);
        bool isLearner = desired == NodeRole.Manager && _learners.Contains(nodeId);
        bool needsChange = !isDone || isStray || isLearner || isLost;
        bool mustWait = _timers.IsSet(nodeId) || _inProgress.Contains(nodeId);
        if (!_isLeader || !needsChange || mustWait)
        {
            return;
        }

        if (isLost)
        {
            _inProgress.Add(nodeId);
            Outputs.Add(new RoleOutput.Demote(nodeId));
            return;
        }

        // Hold the promotion until the node has its worker certificate, which makes it delete its log. Otherwise it would keep its removed
        // Raft ID and wait forever for a leader.
        if (desired == NodeRole.Manager && node is { Role: NodeRole.Worker, Certificate.Role: NodeRole.Manager })
        {
            if (node.Certificate.Status?.State == IssuanceStatus.Types.State.Issued)
            {
                _inProgress.Add(nodeId);
                Outputs.Add(new RoleOutput.RenewCertificate(nodeId));
            }

            return;
        }

        _inProgress.Add(nodeId);
        if (desired != NodeRole.Manager)
        {
            Outputs.Add(new RoleOutput.Remove(nodeId));
        }
        else
        {
            Outputs.Add(isDone ? new RoleOutput.AddVote(nodeId) : new RoleOutput.Write(nodeId, desired));
        }
    }
}

/// <summary>An action requested by <see cref="RoleChangeMachine"/> and executed by <see cref="RoleManager"/>.</summary>
internal abstract record RoleOutput : MachineOutput
{
    /// <summary>Sets a node's role, provided that it is still the desired role.</summary>
    public sealed record Write(string NodeId, NodeRole Role) : RoleOutput;

    /// <summary>Sets the desired role to worker for a node that is no longer a member.</summary>
    public sealed record Demote(string NodeId) : RoleOutput;

    /// <summary>Asks a demoted node to renew its certificate so that it gets a worker certificate.</summary>
    public sealed record RenewCertificate(string NodeId) : RoleOutput;

    /// <summary>Promotes a learner to voter if it has caught up, and reports the result.</summary>
    public sealed record AddVote(string NodeId) : RoleOutput;

    /// <summary>Removes a node from the Raft group before its role changes.</summary>
    public sealed record Remove(string NodeId) : RoleOutput;
}
