// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Jobs;

/// <summary>Selects the hosts for waiting claims. Pure.</summary>
internal static class ClaimPlacement
{
    /// <summary>Gets the hosts that get new claims of a work.</summary>
    public static List<HostIndex> GetCandidates(WorkIndex work, IEnumerable<HostIndex> hosts)
    {
        List<HostIndex> offering = [.. hosts.Where(host => host.IsAccepting && host.Offers(work))];
        List<HostIndex> active = offering.FindAll(static host => host.Node.IsActive);
        if (active.Count == 0 && work.Rules.IsSingleton)
        {
            return offering;
        }

        // A killed host keeps its lease for some seconds. New claims would wait there.
        List<HostIndex> connected = active.FindAll(static host => !host.Node.SeemsLost);
        List<HostIndex> reachable = connected.Count > 0 ? connected : active;
        List<HostIndex> well = reachable.FindAll(static host => host.Lease.Overload == Overload.None);
        return well.Count > 0 ? well : reachable;
    }

    /// <summary>Gives the first claims of the queue to the hosts with the lowest load.</summary>
    /// <param name="hosts">All hosts.</param>
    /// <param name="suspects">The rules for suspects. Null if the work has none.</param>
    /// <param name="context">Breaks ties between equal hosts.</param>
    public static List<(ClaimEntry Claim, HostIndex Host)> Plan(
        WorkIndex work,
        IEnumerable<HostIndex> hosts,
        SuspectPlacement? suspects,
        IControllerContext context
    )
    {
        List<HostIndex> candidates = GetCandidates(work, hosts);
        int[] loads = [.. candidates.Select(host => host.GetLoad(work.Pool))];
        int[] capacities = [.. candidates.Select(host => host.GetCapacity(work))];
        long free = loads.Zip(capacities, static (load, capacity) => (long)Math.Max(0, capacity - load)).Sum();
        long room = Math.Min(Math.Min(free, work.Ready.Room), ClaimLimits.MaxBatch);

        // Otherwise the first host would run all jobs of a quiet queue.
        int first = candidates.Count == 0 ? 0 : context.NextRandom(candidates.Count);
        var plan = new List<(ClaimEntry Claim, HostIndex Host)>();

        // The suspects have a plan of their own. So the limits of partitions need not count both kinds.
        if (suspects is not null)
        {
            // Keys that wait for a trial must not hide those that can fail over now.
            int maxChecks = work.Rules.IsJob ? ClaimLimits.MaxBatch : int.MaxValue;
            foreach (ClaimEntry suspect in work.Suspects.Take(maxChecks).TakeWhile(_ => plan.Count < room))
            {
                if (
                    !work.Rules.IsJob
                    || plan.Count(other => other.Claim.Partition == suspect.Partition) < work.Ready.GetRoom(suspect.Partition)
                )
                {
                    Place(suspect);
                }
            }
        }

        if (plan.Count == 0 && room > 0)
        {
            foreach (ClaimEntry claim in work.Ready.Take(ClaimLimits.MaxBatch).TakeWhile(_ => plan.Count < room))
            {
                Place(claim);
            }
        }

        return plan;

        void Place(ClaimEntry claim)
        {
            if (FindHost(claim) is { } selected)
            {
                loads[selected]++;
                plan.Add((claim, candidates[selected]));
                if (claim.Suspicions > 0)
                {
                    suspects!.Add(claim, candidates[selected]);
                }
            }
        }

        int? FindHost(ClaimEntry claim)
        {
            // If no host can read the job, it uses up its retries.
            bool needsReader =
                claim.UnreadableBy.Length > 0 && hosts.Any(host => host.Offers(work) && host.Node.IsActive && CanRead(host, claim));

            // Otherwise one faulty machine could get innocent work quarantined.
            int minDistance = claim is { NeedsIsolation: true, Work.Rules.IsEndless: true }
                ? candidates.Max(host => suspects!.IsWorthWaitingFor(host) ? GetDistanceFromCrash(claim, host) : 0)
                : 0;
            int? best = null;
            long bestCost = long.MaxValue;
            for (int step = 0; step < candidates.Count; step++)
            {
                int i = (first + step) % candidates.Count;
                long cost = candidates[i].Lease.NodeId == claim.FailedNodeId ? int.MaxValue : loads[i];
                cost += claim.Suspicions > 0 && suspects!.WouldShare(claim, candidates[i]) ? uint.MaxValue : 0;
                if (
                    loads[i] < capacities[i]
                    && cost < bestCost
                    && (minDistance == 0 || GetDistanceFromCrash(claim, candidates[i]) >= minDistance)
                    && (!needsReader || CanRead(candidates[i], claim))
                    && (claim.Suspicions == 0 || suspects!.FindObstacle(claim, candidates[i]) == WaitReason.None)
                )
                {
                    best = i;
                    bestCost = cost;
                }
            }

            return best;
        }
    }

    /// <summary>Explains why a claim that could start is not in a plan.</summary>
    /// <param name="claim">The claim. Null if the limits of their partitions hold up all of them.</param>
    /// <param name="hosts">All hosts.</param>
    /// <param name="suspects">The rules for suspects, if the claim is one.</param>
    public static WaitReason FindWaitReason(WorkIndex work, ClaimEntry? claim, IEnumerable<HostIndex> hosts, SuspectPlacement? suspects)
    {
        List<HostIndex> candidates = GetCandidates(work, hosts);
        if (candidates.Count == 0)
        {
            return hosts.Any(host => host.Offers(work)) ? WaitReason.NoReadyHost : WaitReason.NoHost;
        }

        if (claim is null || work.Ready.Room == 0 || work.Ready.GetRoom(claim.Partition) == 0)
        {
            return WaitReason.Limit;
        }

        WaitReason[] obstacles = claim.Suspicions > 0 ? [.. candidates.Select(host => suspects!.FindObstacle(claim, host))] : [];
        return obstacles.Length == 0 || obstacles.Contains(WaitReason.None) ? WaitReason.NoCapacity : obstacles.Max();
    }

    /// <summary>Combines the limits of all hosts of a queue. During a deployment, both the old and the new ones hold.</summary>
    public static QueueLimits? FindLimits(WorkIndex work, IEnumerable<HostIndex> hosts)
    {
        QueueLimits? strictest = null;
        foreach (HostIndex host in hosts)
        {
            if (host.Offers(work) && host.GetOffer(work).Limits is { } limits)
            {
                strictest = strictest is null || strictest.Equals(limits) ? limits : Combine(strictest, limits);
            }
        }

        return strictest;
    }

    private static QueueLimits Combine(QueueLimits a, QueueLimits b) =>
        new()
        {
            Total = Combine(a.Total, b.Total),
            PerPartition = Combine(a.PerPartition, b.PerPartition),
            Rate = Combine(a.Rate, b.Rate),
            RatePerPartition = Combine(a.RatePerPartition, b.RatePerPartition),
        };

    private static uint Combine(uint a, uint b) => a == 0 || b == 0 ? a + b : Math.Min(a, b);

    private static QueueLimits.Types.Rate? Combine(QueueLimits.Types.Rate? a, QueueLimits.Types.Rate? b) =>
        a is null || b is null ? a ?? b : new() { Count = Math.Min(a.Count, b.Count), PeriodMs = Math.Max(a.PeriodMs, b.PeriodMs) };

    // 0 for the same node, 1 for another node that may be on the same machine, 2 for another machine.
    private static int GetDistanceFromCrash(ClaimEntry claim, HostIndex host)
    {
        if (host.Lease.NodeId == claim.FailedNodeId)
        {
            return 0;
        }

        return host.Node.Hostname is null || host.Node.Hostname == claim.CrashedHost ? 1 : 2;
    }

    private static bool CanRead(HostIndex host, ClaimEntry claim) => !claim.UnreadableBy.Contains(host.Lease.ProcessId);
}
