// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Decides where a suspect can run: work whose host was lost, and that may crash the next one, too. It must neither get other work
/// blamed, nor cost quorum for good. Valid for one plan. Not thread-safe.
/// </summary>
internal sealed class SuspectPlacement
{
    private const int MinManagersForALoss = 3;

    private readonly IStoreReader _state;
    private readonly IReadOnlyList<ManagerMember> _members;
    private readonly HashSet<HostIndex> _withSuspectJobs;
    private readonly HashSet<HostIndex> _withIsolatedJobs;
    private readonly HashSet<string> _nodesWithProbation = new(StringComparer.Ordinal);
    private readonly HashSet<string> _nodesWithJobProbation = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Trial> _trials = new(StringComparer.Ordinal);
    private readonly string[] _present;
    private readonly bool _isEphemeral;

    public SuspectPlacement(
        IReadOnlyCollection<HostIndex> hosts,
        IEnumerable<ClusterTask> replicasOnProbation,
        IStoreReader state,
        IReadOnlyList<ManagerMember> members
    )
    {
        _state = state;
        _members = members;
        _withSuspectJobs = [.. hosts.Where(static host => host.SuspectJobs > 0)];
        _withIsolatedJobs = [.. hosts.Where(static host => host.IsolatedJobs > 0)];
        _present = [.. members.Where(member => IsPresent(member, hosts)).Select(static member => member.NodeId)];
        _isEphemeral = members.Any(member => state.Get<Node>(member.NodeId)?.IsEphemeral() == true);
        foreach (HostIndex host in hosts.Where(static host => host is { OnProbation: > 0, Lease.HasEnded: false }))
        {
            _nodesWithProbation.Add(host.Lease.NodeId);
            if (host.JobsOnProbation > 0)
            {
                _nodesWithJobProbation.Add(host.Lease.NodeId);
            }

            if (host.OnTrial.Count > 0)
            {
                _trials[host.Lease.NodeId] = new Trial(host.OnTrial.Count, host.OnTrial.Min(static claim => claim.TrialSize));
            }
        }

        foreach (ClusterTask replica in replicasOnProbation)
        {
            Add(replica);
        }
    }

    /// <summary>Gets whether more than one node can run the work.</summary>
    public bool HasOtherNodes { get; init; }

    /// <summary>Gets whether no isolated suspect of the work may start.</summary>
    public bool AreTrialsPaused { get; init; }

    /// <summary>Gets why a suspect cannot run on a host.</summary>
    public WaitReason FindObstacle(ClaimEntry suspect, HostIndex host)
    {
        bool isJob = suspect.Work.Rules.IsJob;
        bool isTrialFull =
            _trials.TryGetValue(host.Lease.NodeId, out Trial trial) && trial.Count >= Math.Min(trial.Size, suspect.TrialSize);
        bool meetsJob = isJob && (suspect.NeedsIsolation ? _withSuspectJobs : _withIsolatedJobs).Contains(host);

        // A poison job beside a trial would get innocent work quarantined.
        bool spoilsTrial = isJob ? trial.Count > 0 : suspect.NeedsIsolation && _nodesWithJobProbation.Contains(host.Lease.NodeId);
        if (meetsJob || spoilsTrial || (suspect.NeedsIsolation && (isTrialFull || AreTrialsPaused)))
        {
            return WaitReason.OtherSuspect;
        }

        // A host with a volume returns. A job can wait to spare the cluster that short outage, but endless work would be down meanwhile.
        bool protectsQuorum = _isEphemeral || (isJob && suspect.NeedsIsolation);
        return !protectsQuorum || CanLose(host.Lease.NodeId, isJob) ? WaitReason.None : WaitReason.Quorum;
    }

    /// <summary>Gets whether a host could take a suspect key or leader-only work once running probations and promotions are over.</summary>
    public bool IsWorthWaitingFor(HostIndex host) =>
        !_isEphemeral
        || CanLose(host.Lease.NodeId, isJob: false, ignoreProbations: true)
        || (_members.Count > 1 && _state.All<Node>().Any(IsReplacementManager));

    /// <summary>Gets whether a suspect replica can start on its node. Replicas of the same service share a trial.</summary>
    public bool CanStart(ClusterTask replica, ReplicaCrashes crashes) =>
        !(crashes.NeedsIsolation && _trials.TryGetValue(replica.NodeId, out Trial trial) && trial.ServiceId != replica.ServiceId)
        && !(crashes.NeedsIsolation && _nodesWithJobProbation.Contains(replica.NodeId))
        && (!_isEphemeral || CanLose(replica.NodeId, isJob: false));

    public void Add(ClaimEntry suspect, HostIndex host)
    {
        string nodeId = host.Lease.NodeId;
        _nodesWithProbation.Add(nodeId);
        if (suspect.NeedsIsolation)
        {
            Trial trial = _trials.GetValueOrDefault(nodeId, new Trial(0, int.MaxValue));
            _trials[nodeId] = new Trial(trial.Count + 1, Math.Min(trial.Size, suspect.TrialSize));
        }

        if (suspect.Work.Rules.IsJob)
        {
            _withSuspectJobs.Add(host);
            if (suspect.NeedsIsolation)
            {
                _withIsolatedJobs.Add(host);
            }
        }
    }

    public void Add(ClusterTask replica)
    {
        _nodesWithProbation.Add(replica.NodeId);
        if (ReplicaCrashes.Of(replica) is { NeedsIsolation: true })
        {
            _trials[replica.NodeId] = new Trial(1, 1, replica.ServiceId);
        }
    }

    // A machine without a volume returns as a worker. Until its promotion, it is the only host that the cluster could afford to lose.
    private bool IsReplacementManager(Node node) =>
        !_present.Contains(node.Id)
        && !HostNode.Of(node).SeemsLost
        && (node.Spec?.DesiredRole == NodeRole.Manager || ManagerCandidates.IsCandidate(node));

    // The end of a lease shows the loss of a host earlier than the status of its node.
    private bool IsPresent(ManagerMember member, IReadOnlyCollection<HostIndex> hosts) =>
        member is { Reachability: RaftMemberStatus.Types.Reachability.Reachable, IsLearner: false }
        && _state.Get<Node>(member.NodeId) is { } node
        && !HostNode.Of(node).SeemsLost
        && !node.HasAnnouncedStop()
        && hosts.Where(host => host.Lease.NodeId == node.Id).MaxBy(static host => host.Lease.Position) is not { Lease.HasEnded: true };

    private bool CanLose(string nodeId, bool isJob, bool ignoreProbations = false)
    {
        if (_state.Get<Node>(nodeId) is { Role: NodeRole.Worker, Spec.DesiredRole: NodeRole.Worker })
        {
            return true;
        }

        IEnumerable<string> remaining = _present.Where(id => id != nodeId);
        if (_isEphemeral && !ignoreProbations)
        {
            // A suspect job can run for hours, so only other jobs wait for more than its probation.
            remaining = remaining
                .Except(_nodesWithProbation)
                .Except(isJob ? _withSuspectJobs.Select(static host => host.Lease.NodeId) : []);
        }

        if (remaining.Count() > _members.Count(static member => !member.IsLearner) / 2)
        {
            return true;
        }

        // A complete cluster is the best that can be. But two ephemeral managers wait for a third one, and a single one for its workers.
        return _members.Count < MinManagersForALoss
            && _present.Length == _members.Count
            && (!_isEphemeral || (_members.Count == 1 && !HasOtherNodes));
    }

    // The isolated suspects that are on probation on one node, and how many there may be.
    private readonly record struct Trial(int Count, int Size, string ServiceId = "");
}
