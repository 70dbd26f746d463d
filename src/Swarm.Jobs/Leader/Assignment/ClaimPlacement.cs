// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Jobs;

/// <summary>Selects hosts for waiting claims, without side effects.</summary>
internal static class ClaimPlacement
{
    /// <summary>Gets the hosts that are eligible for the work's new claims.</summary>
    public static List<HostIndex> GetCandidates(WorkIndex work, IEnumerable<HostIndex> hosts)
    {
        List<HostIndex> offering = [.. hosts.Where(host => host.IsAccepting && host.Offers(work))];
        List<HostIndex> active = offering.FindAll(static host => host.Node.IsActive);
        if (active.Count == 0 && work.Rules.IsSingleton)
        {
            return offering;
        }

        // A killed host keeps its lease for a few seconds, and claims assigned to it would stall.
        List<HostIndex> connected = active.FindAll(static host => !host.Node.AppearsLost);
        List<HostIndex> reachable = connected.Count > 0 ? connected : active;
        List<HostIndex> well = reachable.FindAll(static host => host.Lease.Overload == Overload.None);
        return well.Count > 0 ? well : reachable;
    }

    /// <summary>
    /// Gets whether the work has a ready claim that fits its concurrency limit, its queue's limits and a host's capacity.
    /// </summary>
    public static bool HasRoom(WorkIndex work, IEnumerable<HostIndex> hosts) =>
        work.Ready.Permitted.Count + work.Suspects.Count > 0
        && work.Queue.AvailableCapacity > 0
        && work.GetAvailableCapacity() is null or > 0
        && GetCandidates(work, hosts).Exists(host => host.GetLoad(host.GetPool(work)) < host.GetCapacity(work));

    /// <summary>Assigns the claims at the head of a queue to the least loaded hosts.</summary>
    /// <param name="kinds">The queue's kinds that may start claims and satisfy <see cref="HasRoom"/>. Must not be empty.</param>
    /// <param name="hosts">All hosts.</param>
    /// <param name="getSuspectRules">Creates the placement rules for a kind's crash suspects.</param>
    /// <param name="context">Breaks ties between equal hosts.</param>
    public static List<(ClaimEntry Claim, HostIndex Host)> Plan(
        List<WorkIndex> kinds,
        IEnumerable<HostIndex> hosts,
        Func<WorkIndex, SuspectPlacement?> getSuspectRules,
        IControllerContext context
    )
    {
        QueueIndex queue = kinds[0].Queue;
        int room = Math.Min(queue.AvailableCapacity, ClaimLimits.MaxBatch);
        var plan = new List<(ClaimEntry Claim, HostIndex Host)>();
        var loads = new Dictionary<(HostIndex Host, string Pool), PlannedLoad>();
        Dictionary<WorkIndex, List<Target>> targets = kinds.ToDictionary(static kind => kind, GetTargets);

        // The suspects of each kind get a separate plan, so that partition limits need not count them together with other claims.
        IEnumerable<WorkIndex> withSuspects = kinds.Where(static kind => kind.Suspects.Count > 0);
        foreach (WorkIndex work in withSuspects.OrderBy(static kind => kind.Suspects.Min!, ClaimEntry.InQueueOrder))
        {
            SuspectPlacement? rules = getSuspectRules(work);

            // Keys awaiting an isolation trial must not block those that can fail over now.
            int maxChecks = work.Rules.IsJob ? ClaimLimits.MaxBatch : int.MaxValue;
            foreach (ClaimEntry suspect in work.Suspects.Take(maxChecks).TakeWhile(Fits))
            {
                if (
                    !work.Rules.IsJob
                    || plan.Count(other => other.Claim.Partition == suspect.Partition) < queue.GetAvailableCapacity(suspect.Partition)
                )
                {
                    Place(suspect, rules);
                }
            }

            if (plan.Count > 0)
            {
                return plan;
            }
        }

        List<WorkIndex> remaining = [.. kinds];
        while (plan.Count == 0 && remaining.Count > 0)
        {
            // Stop at the first claim whose hosts or kind are at capacity. The next plan excludes that kind.
            WorkIndex? first = null;
            foreach (ClaimEntry ready in queue.GetReady(remaining).Take(ClaimLimits.MaxBatch).TakeWhile(Fits))
            {
                first ??= ready.Work;
                Place(ready, suspects: null);
            }

            if (first is null)
            {
                break;
            }

            // If nothing was placed, no free host can deserialize these jobs. Skip them so that they do not block other kinds.
            remaining.Remove(first);
        }

        return plan;

        List<Target> GetTargets(WorkIndex kind)
        {
            List<HostIndex> candidates = GetCandidates(kind, hosts);

            // Start at a random host, or the first one would get every job in a lightly used queue.
            int offset = context.NextRandom(candidates.Count);
            var rotated = new List<Target>(candidates.Count);
            for (int step = 0; step < candidates.Count; step++)
            {
                HostIndex host = candidates[(offset + step) % candidates.Count];
                string pool = host.GetPool(kind);
                if (!loads.TryGetValue((host, pool), out PlannedLoad? load))
                {
                    load = new PlannedLoad { Count = host.GetLoad(pool) };
                    loads.Add((host, pool), load);
                }

                rotated.Add(new Target(host, load, host.GetCapacity(kind)));
            }

            return rotated;
        }

        bool Fits(ClaimEntry claim) =>
            plan.Count < room && targets[claim.Work].Exists(static target => target.IsFree) && IsBelowLimit(claim.Work);

        bool IsBelowLimit(WorkIndex kind) =>
            kind.GetAvailableCapacity() is not { } kindRoom || plan.Count < kindRoom || CountPlanned(kind) < kindRoom;

        int CountPlanned(WorkIndex kind) => plan.Count(other => other.Claim.Work == kind || kind.Aliases.Contains(other.Claim.Work));

        void Place(ClaimEntry claim, SuspectPlacement? suspects)
        {
            if (FindTarget(claim, targets[claim.Work], hosts, suspects) is { } selected)
            {
                selected.Load.Count++;
                plan.Add((claim, selected.Host));
                suspects?.Add(claim, selected.Host);
            }
        }
    }

    /// <summary>Determines why a ready claim was not placed.</summary>
    /// <param name="claim">The claim, or null if all ready claims are blocked by partition limits.</param>
    /// <param name="hosts">All hosts.</param>
    /// <param name="suspects">The rules for suspects, if the claim is one.</param>
    public static WaitReason FindWaitReason(WorkIndex work, ClaimEntry? claim, IEnumerable<HostIndex> hosts, SuspectPlacement? suspects)
    {
        List<HostIndex> candidates = GetCandidates(work, hosts);
        if (candidates.Count == 0)
        {
            return hosts.Any(host => host.Offers(work)) ? WaitReason.NoReadyHost : WaitReason.NoHost;
        }

        if (
            claim is null
            || work.GetAvailableCapacity() == 0
            || work.Queue.AvailableCapacity == 0
            || work.Queue.GetAvailableCapacity(claim.Partition) == 0
        )
        {
            return WaitReason.Limit;
        }

        WaitReason[] obstacles = claim.Suspicions > 0 ? [.. candidates.Select(host => suspects!.FindWaitReason(claim, host))] : [];
        return obstacles.Length == 0 || obstacles.Contains(WaitReason.None) ? WaitReason.NoCapacity : obstacles.Max();
    }

    /// <summary>Combines the limits that hosts declare for a queue. During a deployment, both the old and new limits apply.</summary>
    public static QueueLimits? FindLimits(string queue, IEnumerable<HostIndex> hosts)
    {
        QueueLimits? strictest = null;
        foreach (HostIndex host in hosts)
        {
            if (!host.Lease.IsExpired && host.Queues[queue].FirstOrDefault()?.Limits is { } limits)
            {
                strictest = strictest is null || strictest.Equals(limits) ? limits : Combine(strictest, limits);
            }
        }

        return strictest;
    }

    private static Target? FindTarget(ClaimEntry claim, List<Target> targets, IEnumerable<HostIndex> hosts, SuspectPlacement? suspects)
    {
        // If no host can deserialize the job, place it anyway and let it exhaust its retries.
        bool needsReader =
            claim.UnreadableBy.Length > 0 && hosts.Any(host => host.Offers(claim.Work) && host.Node.IsActive && CanRead(host, claim));

        // Avoid the crashed host, or one faulty machine could get healthy work quarantined.
        int minDistance = claim is { NeedsIsolation: true, Work.Rules.RunsIndefinitely: true }
            ? targets.Max(other => suspects!.IsWorthWaitingFor(other.Host) ? GetDistanceFromCrash(claim, other.Host) : 0)
            : 0;
        Target? best = null;
        long bestCost = long.MaxValue;
        foreach (Target target in targets)
        {
            long cost = target.Host.Lease.NodeId == claim.FailedNodeId ? int.MaxValue : target.Load.Count;
            cost += claim.Suspicions > 0 && suspects!.WouldShare(claim, target.Host) ? uint.MaxValue : 0;
            if (
                target.IsFree
                && cost < bestCost
                && (minDistance == 0 || GetDistanceFromCrash(claim, target.Host) >= minDistance)
                && (!needsReader || CanRead(target.Host, claim))
                && (claim.Suspicions == 0 || suspects!.FindWaitReason(claim, target.Host) == WaitReason.None)
            )
            {
                best = target;
                bestCost = cost;
            }
        }

        return best;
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

    // Shared by the kinds that a host runs in the same queue.
    private sealed class PlannedLoad
    {
        public int Count { get; set; }
    }

    private sealed record Target(HostIndex Host, PlannedLoad Load, int Capacity)
    {
        public bool IsFree => Load.Count < Capacity;
    }
}
