// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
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
        if (active.Count == 0 && work.Kind == WorkKind.LeaderOnly)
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
    public static List<(ClaimEntry Claim, HostIndex Host)> Plan(WorkIndex work, IEnumerable<HostIndex> hosts, IControllerContext context)
    {
        List<HostIndex> candidates = GetCandidates(work, hosts);
        int[] loads = [.. candidates.Select(host => host.GetLoad(work.Pool))];
        int[] capacities = [.. candidates.Select(host => host.GetCapacity(work))];
        IEnumerable<ClaimEntry> queue = FindSuspect(work, context.Head) is { } suspect ? work.Ready.Prepend(suspect) : work.Ready;

        // Otherwise the first host would run all requests of a quiet job.
        int first = candidates.Count == 0 ? 0 : context.Random.Next(candidates.Count);
        var plan = new List<(ClaimEntry, HostIndex)>();
        foreach (ClaimEntry claim in queue.Take(ClaimLimits.MaxBatch))
        {
            if (FindHost(claim) is not { } selected)
            {
                break;
            }

            loads[selected]++;
            plan.Add((claim, candidates[selected]));
        }

        return plan;

        int? FindHost(ClaimEntry claim)
        {
            int? best = null;
            long bestCost = long.MaxValue;
            for (int step = 0; step < candidates.Count; step++)
            {
                int i = (first + step) % candidates.Count;
                long cost = candidates[i].Lease.NodeId == claim.FailedNodeId ? int.MaxValue : loads[i];
                if (loads[i] < capacities[i] && cost < bestCost)
                {
                    best = i;
                    bestCost = cost;
                }
            }

            return best;
        }
    }

    // A request that ends its process would otherwise end all hosts in turn, and take other requests with it each time.
    private static ClaimEntry? FindSuspect(WorkIndex work, IStoreReader state)
    {
        if (work.RunningSuspects > 0 || work.Suspects.Count == 0)
        {
            return null;
        }

        if (work.Suspects.FirstOrDefault(static claim => claim.LostHosts == 1) is { } lostOnce)
        {
            return lostOnce;
        }

        return CanLoseAHost(state) ? work.Suspects.Min : null;
    }

    // With fewer than three managers, a complete cluster is the best that can be.
    private static bool CanLoseAHost(IStoreReader state)
    {
        Node[] managers = [.. state.NodesByRole(NodeRole.Manager)];
        int ready = managers.Count(static node => node.Status?.State == NodeStatus.Types.State.Ready);
        return ready == managers.Length || ready - 1 > managers.Length / 2;
    }
}
