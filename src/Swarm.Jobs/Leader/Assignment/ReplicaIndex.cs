// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.Jobs;

/// <summary>Tracks the replicas that the orchestrator has put on probation, which share a process with claims. Not thread-safe.</summary>
internal sealed class ReplicaIndex(IReadOnlyCollection<HostIndex> hosts)
{
    private readonly SortedDictionary<string, ClusterTask> _onProbation = new(StringComparer.Ordinal);

    /// <summary>Gets or sets whether a replica has just been quarantined, which may clear suspect jobs.</summary>
    public bool HasNewQuarantine { get; set; }

    public IEnumerable<ClusterTask> OnProbation => _onProbation.Values;

    public void Initialize(IStoreReader head)
    {
        foreach (ClusterTask task in head.All<ClusterTask>())
        {
            Set(task.Id, task);
        }
    }

    public void OnChanged(in StoreChange change)
    {
        if (change.Subject is ClusterTask task)
        {
            HasNewQuarantine |= SuspectNodes.StartsQuarantine(change);
            Set(task.Id, change.New as ClusterTask);
        }
    }

    private void Set(string id, ClusterTask? task)
    {
        bool wasOnProbation = _onProbation.Remove(id);
        if (wasOnProbation && (task is null || SuspectNodes.HasLeftTrialSafely(task)))
        {
            foreach (HostIndex host in hosts)
            {
                host.ReplicasOnTrial.Remove(id);
            }
        }

        if (task is not null && SuspectNodes.IsOnProbation(task))
        {
            _onProbation[id] = task;
            if (!wasOnProbation && SuspectNodes.IsOnTrial(task))
            {
                hosts.FirstOrDefault(host => host.Lease.NodeId == task.NodeId && !host.Lease.IsReplaced)?.ReplicasOnTrial.Add(id);
            }
        }
    }
}
