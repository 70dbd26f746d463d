// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The deterministic state machine that changes the role of a node to its desired role. A promotion is one write: the node then requests a
/// manager certificate and joins the Raft group itself. A node that was demoted a moment ago must first get the certificate of a worker. A
/// new member can vote after it has received the log. For a demotion, the node's member is first removed from the Raft group, because
/// workers must not vote. Members whose node is a worker or was removed are also removed from the group. Not thread-safe.
/// </summary>
internal sealed class RoleChangeMachine(TimeSpan retryDelay) : ILeaderMachine
{
    // A member that is off cannot receive the log. After this number of checks without success, the leader checks it less often.
    private const int MaxFrequentChecks = 100;
    private static readonly TimeSpan LearnerCheckInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan HandoverRetryDelay = TimeSpan.FromMilliseconds(250);

    private readonly TimerQueue<string> _timers = new();
    private readonly HashSet<string> _inProgress = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _members = new(StringComparer.Ordinal);
    private readonly HashSet<string> _learners = new(StringComparer.Ordinal);
    private readonly HashSet<string> _lost = new(StringComparer.Ordinal);

    // Learner → the number of checks without success since the last change of the members.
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

    /// <summary>Sets the nodes that are no longer members, although nobody demoted them. Call it before the first leadership term.</summary>
    public void SetLostManagers(IEnumerable<string> nodeIds) => _lost.UnionWith(nodeIds);

    /// <summary>Processes the current members of the Raft group.</summary>
    /// <param name="nodeIds">The nodes of all members.</param>
    /// <param name="learners">The nodes of the members that cannot vote yet.</param>
    public void OnMembers(IReadOnlyCollection<string> nodeIds, IReadOnlyCollection<string> learners)
    {
        // A check can write an entry that updates a member and changes nothing. This must not lead to more frequent checks.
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
    /// <param name="isVoter">True if the member can vote now. False if it has not received the log yet.</param>
    /// <param name="error">The error. Null after success.</param>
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
            // A new leader rejects the removal until the other members have responded to it. A host that stops cannot wait long.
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

        // A demoted node deletes its log when it gets the certificate of a worker. If it was promoted before that, it would keep the log
        // and wait forever for a leader, because its Raft id was removed. So the promotion waits for this certificate.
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

/// <summary>An output of <see cref="RoleChangeMachine"/>. <see cref="RoleManager"/> executes it.</summary>
internal abstract record RoleOutput : MachineOutput
{
    /// <summary>Write the role of a node, if it is still the desired role.</summary>
    public sealed record Write(string NodeId, NodeRole Role) : RoleOutput;

    /// <summary>Make a worker the desired role of a node that is no longer a member.</summary>
    public sealed record Demote(string NodeId) : RoleOutput;

    /// <summary>Request that a demoted node renews its certificate. It then gets the certificate of a worker.</summary>
    public sealed record RenewCertificate(string NodeId) : RoleOutput;

    /// <summary>Let the member of a node vote, if it has received the log. Then report the result.</summary>
    public sealed record AddVote(string NodeId) : RoleOutput;

    /// <summary>Remove the member of a node from the Raft group, before the role changes.</summary>
    public sealed record Remove(string NodeId) : RoleOutput;
}
