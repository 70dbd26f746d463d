// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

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
        List<HostIndex> well = reachable.FindAll(static host => !host.Lease.IsUnwell);
        return well.Count > 0 ? well : reachable;
    }

    /// <summary>Gives the first claims of the queue to the hosts with the lowest load.</summary>
    /// <param name="work">The work.</param>
    /// <param name="hosts">All hosts.</param>
    /// <param name="suspects">The rules for suspects. Null if the work has none.</param>
    /// <param name="random">Selects between equal hosts.</param>
    public static List<(ClaimEntry Claim, HostIndex Host)> Plan(
        WorkIndex work,
        IEnumerable<HostIndex> hosts,
        SuspectPlacement? suspects,
        SeededRandom random
    )
    {
        List<HostIndex> candidates = GetCandidates(work, hosts);
        int[] loads = [.. candidates.Select(host => host.GetLoad(work.Pool))];
        int[] capacities = [.. candidates.Select(host => host.GetCapacity(work))];
        long free = loads.Zip(capacities, static (load, capacity) => (long)Math.Max(0, capacity - load)).Sum();
        IEnumerable<ClaimEntry> queue = work.Ready.Take(ClaimLimits.MaxBatch);
        if (suspects is not null)
        {
            queue = work.Suspects.Take(ClaimLimits.MaxBatch).Concat(queue);
        }

        // Otherwise the first host would run all jobs of a quiet queue.
        int first = candidates.Count == 0 ? 0 : random.Next(candidates.Count);
        var plan = new List<(ClaimEntry, HostIndex)>();
        foreach (ClaimEntry claim in queue.TakeWhile(_ => plan.Count < Math.Min(free, ClaimLimits.MaxBatch)))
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

        return plan;

        int? FindHost(ClaimEntry claim)
        {
            // If no host can read the job, it uses up its retries.
            bool needsReader =
                claim.UnreadableBy.Length > 0 && hosts.Any(host => host.Offers(work) && host.Node.IsActive && CanRead(host, claim));
            int? best = null;
            long bestCost = long.MaxValue;
            for (int step = 0; step < candidates.Count; step++)
            {
                int i = (first + step) % candidates.Count;
                long cost = candidates[i].Lease.NodeId == claim.FailedNodeId ? int.MaxValue : loads[i];
                if (
                    loads[i] < capacities[i]
                    && cost < bestCost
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
    public static WaitReason FindWaitReason(ClaimEntry claim, IEnumerable<HostIndex> hosts, SuspectPlacement? suspects)
    {
        WorkIndex work = claim.Work;
        List<HostIndex> candidates = GetCandidates(work, hosts);
        if (candidates.Count == 0)
        {
            return hosts.Any(host => host.Offers(work)) ? WaitReason.NoReadyHost : WaitReason.NoHost;
        }

        WaitReason[] obstacles = claim.Suspicions > 0 ? [.. candidates.Select(host => suspects!.FindObstacle(claim, host))] : [];
        return obstacles.Length == 0 || obstacles.Contains(WaitReason.None) ? WaitReason.NoFreePlace : obstacles.Max();
    }

    private static bool CanRead(HostIndex host, ClaimEntry claim) => !claim.UnreadableBy.Contains(host.Lease.ProcessId);
}
