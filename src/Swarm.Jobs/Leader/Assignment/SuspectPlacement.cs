// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.Jobs;

/// <summary>
/// Decides where to run a suspect (work that may have crashed its last host) without implicating other work or permanently losing quorum.
/// Valid for one plan. Not thread-safe.
/// </summary>
internal sealed class SuspectPlacement
{
    private readonly SuspectNodes _nodes;
    private readonly HashSet<HostIndex> _withSuspectJobs;
    private readonly HashSet<HostIndex> _withIsolatedJobs;
    private readonly HashSet<string> _nodesWithJobProbation = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Trial> _trials = new(StringComparer.Ordinal);

    public SuspectPlacement(
        IReadOnlyCollection<HostIndex> hosts,
        IEnumerable<ClusterTask> replicasOnProbation,
        IStoreReader state,
        IReadOnlyList<ManagerMember> members
    )
    {
        _nodes = new SuspectNodes(state, members);
        Report(hosts, _nodes);
        _withSuspectJobs = [.. hosts.Where(static host => host.SuspectJobs > 0)];
        _withIsolatedJobs = [.. hosts.Where(static host => host.IsolatedJobs > 0)];
        foreach (HostIndex host in hosts.Where(HasProbation))
        {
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
            _nodes.AddProbation(replica.NodeId, blocksTrials: false);
            if (SuspectNodes.IsOnTrial(replica))
            {
                _trials[replica.NodeId] = new Trial(1, 1);
            }
        }
    }

    /// <summary>Gets whether more than one node can run the work.</summary>
    public bool HasOtherNodes { get; init; }

    /// <summary>Gets whether the work's isolated suspects are blocked from starting.</summary>
    public bool AreTrialsPaused { get; init; }

    /// <summary>Reports the nodes that have claims on probation, and those whose latest lease has expired.</summary>
    public static void Report(IReadOnlyCollection<HostIndex> hosts, SuspectNodes nodes)
    {
        foreach (HostIndex host in hosts.Where(HasProbation))
        {
            nodes.AddProbation(host.Lease.NodeId, blocksTrials: host.JobsOnProbation > 0 || host.OnTrial.Count > 0);
        }

        // An expired lease reveals a lost host sooner than the node's status does.
        foreach (IGrouping<string, HostIndex> node in hosts.GroupBy(static host => host.Lease.NodeId, StringComparer.Ordinal))
        {
            if (node.MaxBy(static host => host.Lease.Position) is { Lease.IsExpired: true })
            {
                nodes.MarkLost(node.Key);
            }
        }
    }

    /// <summary>Gets why a suspect cannot run on a host.</summary>
    public WaitReason FindWaitReason(ClaimEntry suspect, HostIndex host)
    {
        bool isJob = suspect.Work.Rules.IsJob;
        bool isTrialFull =
            _trials.TryGetValue(host.Lease.NodeId, out Trial trial) && trial.Count >= Math.Min(trial.Size, suspect.TrialSize);
        bool meetsJob = WouldShare(suspect, host) && !MayShare(suspect, host);

        // A poison job on the same node as a trial would get healthy work quarantined.
        bool spoilsTrial = isJob ? trial.Count > 0 : suspect.NeedsIsolation && _nodesWithJobProbation.Contains(host.Lease.NodeId);
        if (meetsJob || spoilsTrial || (suspect.NeedsIsolation && (isTrialFull || AreTrialsPaused)))
        {
            return WaitReason.Quarantined;
        }

        // A host with a volume recovers, so quorum loss is brief. A job can wait to avoid even that, but keyed and leader-only work would
        // be down meanwhile.
        bool protectsQuorum = _nodes.IsQuorumLossPermanent || (isJob && suspect.NeedsIsolation);
        return !protectsQuorum || CanLose(host.Lease.NodeId, isJob) ? WaitReason.None : WaitReason.Quorum;
    }

    /// <summary>Gets whether placing a suspect job on a host would leave an isolated job beside another suspect job.</summary>
    public bool WouldShare(ClaimEntry suspect, HostIndex host) =>
        suspect.Work.Rules.IsJob && (suspect.NeedsIsolation ? _withSuspectJobs : _withIsolatedJobs).Contains(host);

    /// <summary>Gets whether a host could take a suspect key or leader-only work once running probations and promotions are over.</summary>
    public bool IsWorthWaitingFor(HostIndex host) => !_nodes.IsQuorumLossPermanent || _nodes.CanLoseLater(host.Lease.NodeId, HasOtherNodes);

    public void Add(ClaimEntry suspect, HostIndex host)
    {
        string nodeId = host.Lease.NodeId;
        _nodes.AddProbation(nodeId, blocksTrials: false);
        if (suspect.NeedsIsolation)
        {
            Trial trial = _trials.GetValueOrDefault(nodeId, new Trial(0, int.MaxValue));
            _trials[nodeId] = new Trial(trial.Count + 1, Math.Min(trial.Size, suspect.TrialSize));
        }

        if (suspect.Work.Rules.IsJob)
        {
            _withSuspectJobs.Add(host);
            _nodesWithJobProbation.Add(nodeId);
            if (suspect.NeedsIsolation)
            {
                _withIsolatedJobs.Add(host);
            }
        }
    }

    private static bool HasProbation(HostIndex host) => host is { OnProbation: > 0, Lease.IsExpired: false };

    // Without volumes, a single host may have to run all suspects, and one long job would hold up the others for hours.
    private bool MayShare(ClaimEntry suspect, HostIndex host) =>
        _nodes.IsQuorumLossPermanent
        && !suspect.MustRunAlone
        && host.JobsRunningAlone == 0
        && !(suspect.NeedsIsolation && _nodesWithJobProbation.Contains(host.Lease.NodeId));

    // A suspect job can run for hours. Other jobs wait for it to finish, but other work waits only for its probation.
    private bool CanLose(string nodeId, bool isJob) =>
        _nodes.CanLose(nodeId, HasOtherNodes, isJob ? _withSuspectJobs.Select(static host => host.Lease.NodeId) : []);

    // The current and maximum number of isolated suspects on probation on a node.
    private readonly record struct Trial(int Count, int Size);
}
