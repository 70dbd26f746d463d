// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using Swarm.Api.Ext;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.Jobs;

/// <summary>Cluster-wide metrics for queues, keys and locks. Stateless.</summary>
internal static class WorkMetrics
{
    public static readonly ClusterGauge ClaimCounts = new(
        "swarm.cluster.work.claims",
        "{claim}",
        "Jobs, keys, leader-only work and locks that are waiting, running or failed",
        CountClaims
    );

    public static IEnumerable<(string Kind, string Subject)> FindProblems(IStoreReader state, IEnumerable<ManagerMember> managers)
    {
        foreach (WorkStatus work in ClaimRecords.GetAllWork(state).Where(static work => work.ScheduleProblem.Length > 0))
        {
            yield return ("schedule", ClaimIds.GetName(work.Work));
        }

        foreach (WorkProblem problem in WorkProblems.Find(state, managers))
        {
            string kind = problem.Kind switch
            {
                WorkProblem.Types.Kind.Full => "queue-full",
                WorkProblem.Types.Kind.Quarantined => "work-quarantined",
                _ => "queue-stuck",
            };
            yield return (kind, ClaimIds.GetName(problem.Work));
        }
    }

    private static IEnumerable<Measurement<long>> CountClaims(IStoreReader state)
    {
        foreach (WorkStatus work in ClaimRecords.GetAllWork(state).Where(KindDeclarations.IsListed))
        {
            yield return Measure(work.Work, "waiting", work.Waiting);
            yield return Measure(work.Work, "running", work.Running);
            yield return Measure(work.Work, "failed", work.Failed);
        }
    }

    private static Measurement<long> Measure(string work, string state, long count) => new(count, new("work", work), new("state", state));
}
