// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Store;
using static Swarm.Manager.ManagerCandidates;
using NodeState = Swarm.Api.NodeStatus.Types.State;

namespace Swarm.Manager;

/// <summary>
/// A deterministic state machine that maintains the desired manager count. Like an operator, it changes only desired roles;
/// <see cref="RoleChangeMachine"/> then updates the Raft group. See Consensus/README.md for rule precedence. This type is not thread-safe.
/// </summary>
/// <param name="wanted">The desired manager count, which must be odd.</param>
/// <param name="ownNodeId">This manager's node ID.</param>
internal sealed class ManagerCountMachine(int wanted, string ownNodeId) : ILeaderMachine
{
    /// <summary>How long to wait before replacing a manager or demoting a healthy one. Long enough to ride out a reboot.</summary>
    public static readonly TimeSpan ChangeDelay = TimeSpan.FromMinutes(5);

    /// <summary>How long a promoted node has to join the Raft group. It then gets additional time to catch up with the log.</summary>
    public static readonly TimeSpan JoinTimeout = TimeSpan.FromMinutes(2);

    /// <summary>
    /// The cooldown that lets a demoted node leave the group before it can be promoted again. It doubles with each failed promotion.
    /// </summary>
    public static readonly TimeSpan DemotionPause = TimeSpan.FromMinutes(1);

    /// <summary>How long to wait before replacing an unreachable ephemeral manager, which never returns once its host has exited.</summary>
    public static readonly TimeSpan EphemeralDelay = TimeSpan.FromSeconds(10);

    /// <summary>How long a stopping ephemeral manager waits for a voting successor before it is demoted anyway.</summary>
    public static readonly TimeSpan SuccessorWait = TimeSpan.FromSeconds(10);

    private const int MaxDoublings = 6;
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    // Gives a new leader time to learn which members are reachable, and nodes time to reopen their sessions.
    private static readonly TimeSpan SettleDelay = TimeSpan.FromSeconds(2);

    // Grace period for an ephemeral manager with no successor to return from a partition.
    private static readonly TimeSpan EphemeralGracePeriod = TimeSpan.FromMinutes(1);

    // Delays a new leader's too-few-nodes warning, since nodes may still be joining a new cluster.
    private static readonly TimeSpan ReportDelay = TimeSpan.FromSeconds(15);

    // How long a node must stay READY before it replaces a newer node on the same machine.
    private static readonly TimeSpan ReturnWait = TimeSpan.FromMinutes(1);

    // A timer that fires later than this means the leader was suspended and cannot know who was reachable meanwhile.
    private static readonly TimeSpan MaxTimerDelay = TimeSpan.FromSeconds(10);

    // All four are keyed by node ID.
    private readonly TimerQueue<string> _pauses = new();
    private readonly Dictionary<string, int> _failedPromotions = new(StringComparer.Ordinal);
    private Dictionary<string, DateTimeOffset> _unhealthySince = [];
    private Dictionary<string, DateTimeOffset> _stoppingSince = [];

    private IReadOnlyList<ManagerMember> _members = [];
    private ManagerChange? _inFlight;

    // When the managers, all healthy, were first found to be too many or not ideally placed.
    private DateTimeOffset? _improvableSince;
    private string _operatorChoice = "";
    private int _reportedCount;
    private DateTimeOffset _reportsFrom;
    private string? _replacedId;
    private DateTimeOffset _replacedSince;

    // Null unless this manager is the leader.
    private ManagerCandidates? _candidates;

    /// <summary>Gets how long to wait before replacing an unreachable manager.</summary>
    public TimeSpan ReplacementDelay { get; init; } = ChangeDelay;

    public IReadOnlyCollection<ObjectKind> Kinds => [ObjectKind.Node];

    public DateTimeOffset? NextTimer { get; private set; }

    public MachineOutputs Outputs { get; } = new();

    public void StartLeading(IStoreReader view, DateTimeOffset now)
    {
        StopLeading();
        _candidates = new ManagerCandidates(view, _pauses.IsSet);
        _reportsFrom = now + ReportDelay;
        Check(now);
    }

    public void StopLeading()
    {
        _candidates = null;
        _inFlight = null;
        NextTimer = null;
        _reportedCount = 0;
        RestartDelays();
    }

    // Followers track demotions too, because a demoted leader hands leadership to one of them.
    public void OnChanges(IStoreReader view, IEnumerable<StoreChange> changes, DateTimeOffset now)
    {
        _candidates?.View = view;
        bool isUrgent = _stoppingSince.Count > 0;
        foreach (StoreChange change in changes)
        {
            if (change.Old is Node old)
            {
                OnNodeChanged(old, change.New as Node, now);
            }

            if (_candidates is not null && change.Subject is Node)
            {
                NextTimer ??= now + CheckInterval;
                _candidates.OnNodeChanged(change.Old as Node, change.New as Node);
                isUrgent |= change.New is Node node && node.IsHandingOver();
            }
        }

        // Act now: the platform kills a stopping host within seconds.
        if (isUrgent)
        {
            Check(now);
        }
    }

    public void OnTimer(DateTimeOffset now) => Check(now);

    /// <summary>Processes the current members of the Raft group and their status.</summary>
    public void OnMembers(IReadOnlyList<ManagerMember> members, DateTimeOffset now)
    {
        _members = members;
        Check(now);
    }

    /// <summary>Processes the result of a change.</summary>
    /// <param name="isApplied">True if the change was committed.</param>
    public void OnWritten(ManagerChange change, bool isApplied, DateTimeOffset now)
    {
        if (!ReferenceEquals(change, _inFlight))
        {
            return;
        }

        _inFlight = null;
        if (!isApplied)
        {
            RestartDelaysAfterPause(now);
            NextTimer = now + (_stoppingSince.Count > 0 ? CheckInterval : RetryDelay);
        }
        else if (change.Kind == ManagerChangeKind.CancelPromotion)
        {
            int failures = Math.Min(_failedPromotions.GetValueOrDefault(change.Node.Id) + 1, MaxDoublings);
            _failedPromotions[change.Node.Id] = failures;
            _pauses.Set(change.Node.Id, now + ExponentialBackoff.GetDelay(DemotionPause, TimeSpan.MaxValue, failures + 1));
        }
    }

    private static bool IsHealthy(ManagerMember? member) =>
        member is { IsLearner: false, Reachability: RaftMemberStatus.Types.Reachability.Reachable };

    private static bool HasQuorum(IReadOnlyList<ManagerMember> members) =>
        2 * members.Count(IsHealthy) > members.Count(static m => !m.IsLearner);

    private void OnNodeChanged(Node old, Node? node, DateTimeOffset now)
    {
        if (node is null)
        {
            _pauses.Cancel(old.Id);
            _failedPromotions.Remove(old.Id);
        }
        else if (IsManager(old) && !IsManager(node))
        {
            _pauses.Set(node.Id, now + DemotionPause);
        }
        else if (!IsManager(old) && IsManager(node))
        {
            _operatorChoice = _candidates is not null && _inFlight?.Node.Id != node.Id ? node.Id : "";
        }
        else if (old.Status?.State == NodeState.Down && node.Status?.State != NodeState.Down)
        {
            // The node has restarted, possibly with corrected options.
            _pauses.Cancel(node.Id);
        }
    }

    private void RestartDelays()
    {
        _unhealthySince.Clear();
        _stoppingSince.Clear();
        _replacedId = null;
        _improvableSince = null;
    }

    private void RestartDelaysAfterPause(DateTimeOffset now)
    {
        if (now - NextTimer > MaxTimerDelay)
        {
            RestartDelays();
        }
    }

    private void Check(DateTimeOffset now)
    {
        if (_candidates is null)
        {
            NextTimer = null;
            return;
        }

        RestartDelaysAfterPause(now);
        while (_pauses.TryTakeDue(now, out _))
        {
            // The node can be promoted again.
        }

        Node[] managers = _candidates.GetManagers();
        var awaySince = new Dictionary<string, DateTimeOffset>(StringComparer.Ordinal);
        foreach (Node manager in managers)
        {
            if (IsHealthy(FindMember(manager)))
            {
                _failedPromotions.Remove(manager.Id);
            }
            else
            {
                awaySince[manager.Id] = _unhealthySince.GetValueOrDefault(manager.Id, now);
            }
        }

        _unhealthySince = awaySince;
        _stoppingSince = managers
            .Where(n => n.IsHandingOver() && IsHealthy(FindMember(n)))
            .ToDictionary(static n => n.Id, n => _stoppingSince.GetValueOrDefault(n.Id, now), StringComparer.Ordinal);

        // Restart the removal delay if the older node stops being READY.
        if (_replacedId is not null && _candidates.FindReplacedWorker()?.Id != _replacedId)
        {
            _replacedId = null;
        }

        if (CanChange() && Decide(_candidates, managers, now) is { } change)
        {
            _inFlight = change with { Managers = [.. managers.Select(static n => n.Id)] };
            Outputs.Add(_inFlight);
        }

        bool hasDelay =
            _unhealthySince.Count + _stoppingSince.Count > 0
            || _improvableSince is not null
            || _replacedId is not null
            || _pauses.Next is not null;
        bool isIdle = _inFlight is null && !hasDelay && now >= _reportsFrom;
        NextTimer = isIdle ? null : now + CheckInterval;
    }

    // Only the leader's status list has reliable reachability.
    private bool CanChange() => _inFlight is null && _members.Any(m => m.IsLeader && m.NodeId == ownNodeId) && HasQuorum(_members);

    private ManagerChange? Decide(ManagerCandidates candidates, Node[] managers, DateTimeOffset now)
    {
        // A member that is not a manager means that a demotion is in progress.
        ManagerMember[] leaving = [.. _members.Where(m => !managers.Any(n => n.Id == m.NodeId))];
        Node[] stopping = Array.FindAll(managers, n => _stoppingSince.ContainsKey(n.Id));
        bool isUrgent = leaving.Length > 0 || stopping.Any(NodeProcesses.IsEphemeral);
        Node[] lost = Array.FindAll(managers, n => FindSuccessor(n) is not null || GetDowntime(n, now) >= GetMaxDowntime(n, isUrgent));
        if (leaving.Length > 0)
        {
            // After a recovery, the only remaining member may be one that was being demoted.
            return lost.Length > 0 || _members.Count == 1 ? CancelBlockedDemotion(candidates, leaving) : null;
        }

        if (Array.Find(lost, IsJoining) is { } failed)
        {
            const string Advice = "its promotion did not complete. Check its log and make sure that the managers can reach it";
            return new(ManagerChangeKind.CancelPromotion, failed, failed.HasAnnouncedStop() ? "its host is stopping" : Advice);
        }

        if (DemoteStopping(stopping.Where(n => n.IsEphemeral() && now - _stoppingSince[n.Id] >= SuccessorWait)) is { } overdue)
        {
            return overdue;
        }

        if (managers.Any(IsJoining))
        {
            return null;
        }

        ManagerSite[] sites = [.. managers.Select(n => new ManagerSite(n, FindMember(n)!.Addr))];
        candidates.SetSites(sites);
        int available = candidates.Count(max: wanted);

        // Demote lost managers first, since they count toward quorum but never vote. A single lost manager with no replacement is kept: it
        // may still return, and removing it would leave an even count.
        if (Array.Find(lost, n => FindSuccessor(n) is not null) is { } replaced)
        {
            return new(ManagerChangeKind.Demote, replaced, DescribeSuccessor(FindSuccessor(replaced)!));
        }

        bool isSurplus = HandoverRules.IsSurplus(managers.Length, wanted);

        // If all the others are stopping, the cluster survives only if this manager returns.
        bool isLastOne = available == 0 && managers.Except(stopping).ToArray() is [var only] && !only.IsHandingOver();
        if (
            !isLastOne
            && lost is [var first, ..]
            && (lost.Length > 1 || available > 0 || isSurplus || isUrgent || WillNotReturn(first, now))
        )
        {
            string time = GoDuration.Describe(GetMaxDowntime(first, isUrgent));
            return new(ManagerChangeKind.Demote, first, $"it has been unreachable for at least {time}");
        }

        // Promote the successor first so that the cluster can tolerate a manager failure throughout the handover.
        if (stopping.Length > 0 && available > 0 && managers.Length <= wanted)
        {
            return Promote(candidates, sites, missing: 1, $"it replaces {stopping[0].Description?.Hostname}, whose host is stopping");
        }

        // Give all nodes time to learn the successor's address, or they might know only managers that have left.
        if (isSurplus && DemoteStopping(stopping.Where(n => now - _stoppingSince[n.Id] >= SettleDelay)) is { } handover)
        {
            return handover;
        }

        int target = HandoverRules.GetTarget(wanted, managers.Length + available);
        if (managers.Length < target)
        {
            return Promote(candidates, sites, target - managers.Length, $"the cluster has {managers.Length} of {wanted} managers");
        }

        if (DecideRemoval(candidates, now) is { } removal)
        {
            return removal;
        }

        // A node that was just demoted can become a manager again soon.
        if (now >= _reportsFrom && (_pauses.Next is null || _failedPromotions.Count > 0))
        {
            ReportCount(target);
        }

        bool canImprove = _unhealthySince.Count == 0 && (managers.Length > target || candidates.HasBetterCandidate);
        _improvableSince = canImprove ? _improvableSince ?? now : null;
        return now - _improvableSince >= ChangeDelay ? Rebalance(sites, candidates, target) : null;
    }

    private Node? FindSuccessor(Node node) => IsHealthy(FindMember(node)) ? null : _candidates!.FindSuccessor(node);

    private bool IsJoining(Node manager) => FindMember(manager) is not { IsLearner: false };

    // Returns null if the manager is healthy.
    private TimeSpan? GetDowntime(Node manager, DateTimeOffset now) =>
        _unhealthySince.TryGetValue(manager.Id, out DateTimeOffset since) ? now - since : null;

    private TimeSpan GetMaxDowntime(Node manager, bool isUrgent)
    {
        bool hasEnded = manager.IsEphemeral() && (manager.Status?.State == NodeState.Down || manager.HasExited());
        if (IsJoining(manager) && (hasEnded || (manager.IsPeer() && manager.HasAnnouncedStop())))
        {
            return TimeSpan.Zero;
        }

        if (FindMember(manager) is null)
        {
            return JoinTimeout;
        }

        if (IsJoining(manager) || !manager.IsEphemeral())
        {
            return ReplacementDelay;
        }

        return hasEnded || isUrgent ? SettleDelay : EphemeralDelay;
    }

    private bool WillNotReturn(Node manager, DateTimeOffset now) =>
        manager.IsEphemeral() && GetDowntime(manager, now) >= EphemeralGracePeriod;

    // Demote the leader last, so that stopping all managers is not delayed by extra elections.
    private ManagerChange? DemoteStopping(IEnumerable<Node> stopping) =>
        stopping.OrderBy(n => n.Id == ownNodeId).FirstOrDefault(n => HasQuorum([.. _members.Where(m => m.NodeId != n.Id)])) is { } node
            ? new(ManagerChangeKind.HandOver, node, "its host is stopping")
            : null;

    // If reaching the target requires a node whose promotion failed before, try it first so that another failure leaves an odd count.
    private ManagerChange Promote(ManagerCandidates candidates, ManagerSite[] sites, int missing, string reason)
    {
        _improvableSince = null;
        ManagerSite[] all = candidates.Read(onlyBetter: false);
        bool needsRetry = all.Count(c => !HasFailed(c)) < missing;

        // Prefer the newest ephemeral host, since a rollout replaces it last.
        Node best = all.Where(c => HasFailed(c) == needsRetry)
            .OrderByDescending(static c => c.Node.IsEphemeral() ? c.Node.Meta?.CreatedAt.ToTime() : null)
            .MinBy(c => Rank(c, sites))!
            .Node;
        return new(ManagerChangeKind.Promote, best, reason);
    }

    private ManagerChange? DecideRemoval(ManagerCandidates candidates, DateTimeOffset now)
    {
        Node? former = candidates.FindReplacedWorker();
        if (former?.Id != _replacedId)
        {
            _replacedId = former?.Id;
            _replacedSince = now;
        }

        if (former is null)
        {
            return null;
        }

        // The older node may look READY only because its heartbeat has not timed out yet, while the newer one is briefly down.
        Node next = candidates.FindSuccessor(former)!;
        bool isNextNewer = next.Meta?.CreatedAt.ToTime() > former.Meta?.CreatedAt.ToTime();
        return isNextNewer || now - _replacedSince >= ReturnWait ? new(ManagerChangeKind.Remove, former, DescribeSuccessor(next)) : null;
    }

    // Cancels a demotion if another manager has since been lost and the departing member is needed for quorum.
    private ManagerChange? CancelBlockedDemotion(ManagerCandidates candidates, ManagerMember[] leaving)
    {
        ManagerMember? needed = Array.Find(leaving, member => IsHealthy(member) && !HasQuorum([.. _members.Except([member])]));
        return needed is not null && candidates.View.Get<Node>(needed.NodeId) is { } node
            ? new(ManagerChangeKind.CancelDemotion, node, "its demotion cannot complete because another manager has been lost")
            : null;
    }

    // Rebalancing promotes first and demotes afterward. Each move reduces the overlap, so the process converges.
    private ManagerChange Rebalance(ManagerSite[] managers, ManagerCandidates candidates, int target)
    {
        if (managers.Length > target)
        {
            Node worst = managers.MaxBy(m => (m.Overlap(managers), m.Node.Id != _operatorChoice, m.Node.Id != ownNodeId))!.Node;
            return new(ManagerChangeKind.Demote, worst, $"the cluster has {managers.Length} managers but needs only {target}");
        }

        Node better = candidates.Read(onlyBetter: true).MinBy(c => Rank(c, managers))!.Node;
        return new(ManagerChangeKind.Promote, better, "it replaces a manager that shares a machine or a zone with another manager");
    }

    private static string DescribeSuccessor(Node next) => $"its machine has rejoined as node {next.Id}";

    private static (int Overlap, bool HasProblem) Rank(ManagerSite candidate, ManagerSite[] managers) =>
        (candidate.Overlap(managers), candidate.Node.Description.GetProblem().Length > 0);

    private void ReportCount(int count)
    {
        if (count < wanted && count != _reportedCount)
        {
            Outputs.Add(new TooFewManagers(count, wanted));
        }

        _reportedCount = count;
    }

    private bool HasFailed(ManagerSite candidate) => _failedPromotions.ContainsKey(candidate.Node.Id);

    private ManagerMember? FindMember(Node node) => _members.FirstOrDefault(m => m.NodeId == node.Id);
}

/// <summary>The kinds of <see cref="ManagerChange"/>.</summary>
internal enum ManagerChangeKind
{
    Promote,
    Demote,

    /// <summary>Demotes a manager whose host is stopping.</summary>
    HandOver,
    CancelPromotion,
    CancelDemotion,
    Remove,
}

/// <summary>A node change requested by <see cref="ManagerCountMachine"/>. The result must be reported back to it.</summary>
/// <param name="Node">The node at the time of the decision.</param>
/// <param name="Reason">The reason, for the log.</param>
internal sealed record ManagerChange(ManagerChangeKind Kind, Node Node, string Reason) : MachineOutput
{
    /// <summary>Gets the IDs of the nodes whose desired role was manager when the decision was made.</summary>
    public IReadOnlyList<string> Managers { get; init; } = [];

    /// <summary>Applies the change, subject to the control API's validation rules.</summary>
    /// <returns>False, with nothing written, if the node or the managers have changed since the decision.</returns>
    /// <exception cref="SwarmException">The change failed validation.</exception>
    public bool TryApply(IStoreTransaction tx, CertificateIssuer issuer, IReadOnlyList<ManagerMember> members)
    {
        if (
            tx.Get<Node>(Node.Id) is not { } node
            || !node.Equals(Node)
            || !tx.All<Node>().Where(static n => n.Spec?.DesiredRole == NodeRole.Manager).Select(static n => n.Id).SequenceEqual(Managers)
        )
        {
            return false;
        }

        if (Kind == ManagerChangeKind.Remove)
        {
            NodeCommands.Remove(tx, node, force: false, issuer, members);
            return true;
        }

        NodeSpec spec = node.Spec.Clone();
        spec.DesiredRole = Kind is ManagerChangeKind.Promote or ManagerChangeKind.CancelDemotion ? NodeRole.Manager : NodeRole.Worker;
        NodeCommands.CheckRole(tx, node, spec.DesiredRole, members);
        tx.Update(node.WithSpec(spec));
        return true;
    }
}

/// <summary>A request from <see cref="ManagerCountMachine"/> to log that too few nodes are eligible to be managers.</summary>
internal sealed record TooFewManagers(int Count, int Wanted) : MachineOutput;
