// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using NodeState = Swarm.Api.NodeStatus.Types.State;
using Reachability = Swarm.Api.RaftMemberStatus.Types.Reachability;

namespace Swarm.Manager.Internal;

/// <summary>
/// Pure functions that decide whether a peer must wait before stopping and whether the hosting platform may stop another host.
/// <see cref="ManagerCountMachine"/> makes the role changes being waited for.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class HandoverRules
{
    /// <summary>Determines whether the leader will demote a stopping manager that has a persistent state directory.</summary>
    /// <param name="state">This manager's view of the store.</param>
    /// <param name="nodeId">This manager's node ID.</param>
    /// <param name="wanted">The desired manager count.</param>
    public static bool WillHandOverVote(IStoreReader state, string nodeId, int wanted)
    {
        ArgumentNullException.ThrowIfNull(state);
        return !ManagerCandidates.IsManager(state.Get<Node>(nodeId))
            || IsSurplus(state.All<Node>().Count(ManagerCandidates.IsManager), wanted)
            || state.All<Node>().Any(ManagerCandidates.IsCandidate);
    }

    /// <summary>Checks whether the hosting platform can safely stop another host after a node has joined.</summary>
    /// <param name="nodes">All nodes, including their manager status.</param>
    /// <param name="nodeId">The new node's ID.</param>
    /// <param name="wanted">The desired manager count.</param>
    /// <returns>A one-line reason to wait, or an empty string if the node is ready.</returns>
    public static string FindReadinessProblem(IReadOnlyList<Node> nodes, string nodeId, int wanted)
    {
        if (nodes.FirstOrDefault(node => node.Id == nodeId) is not { Status.State: NodeState.Ready } own)
        {
            return "the managers do not know yet that this node is running";
        }

        if (own.ManagerStatus?.Reachability == Reachability.Unreachable)
        {
            return "the leader cannot reach this manager yet";
        }

        foreach (Node node in nodes)
        {
            if (FindChange(node) is { } change)
            {
                return $"{(node.Id == nodeId ? "this node" : node.Description?.Hostname)} {change}";
            }
        }

        if (ManagerCandidates.IsCandidate(own) && nodes.Any(node => IsAbsentManagerOfSameMachine(node, own)))
        {
            return "this node is replacing a manager that lost its state directory, and cannot vote yet";
        }

        int managers = nodes.Count(ManagerCandidates.IsManager);
        int target = GetTarget(wanted, managers + nodes.Count(ManagerCandidates.IsCandidate));
        return managers < target ? $"the cluster has only {managers} of {target} managers so far" : "";
    }

    /// <summary>Explains that reservations keep the cluster below its desired manager count, or returns null if they don't.</summary>
    /// <param name="state">This manager's view of the store.</param>
    /// <param name="wanted">The desired manager count.</param>
    public static string? FindReservationProblem(IStoreReader state, int wanted)
    {
        ArgumentNullException.ThrowIfNull(state);
        int eligible = state.All<Node>().Count(static node => ManagerCandidates.IsManager(node) || ManagerCandidates.IsCandidate(node));
        int reserved = state.All<Node>().Count(static node => node.IsReservedWorker());
        int target = GetTarget(wanted, eligible);
        return target < GetTarget(wanted, eligible + reserved)
            ? $"the cluster can have only {target} of {wanted} managers, because reserved nodes ({reserved}) are never promoted. "
                + "Add unreserved nodes, or lower SwarmNodeOptions.Cluster.Managers"
            : null;
    }

    /// <summary>Gets the target manager count for the available nodes, rounded down to an odd number.</summary>
    public static int GetTarget(int wanted, int nodes)
    {
        int possible = Math.Min(wanted, nodes);
        return possible % 2 == 0 ? possible - 1 : possible;
    }

    /// <summary>Determines whether a manager can be spared because the count is even or higher than desired.</summary>
    internal static bool IsSurplus(int managers, int wanted) => managers > wanted || managers % 2 == 0;

    // A manager with persistent state may be offline for a long time, which must not keep other hosts from becoming ready.
    private static string? FindChange(Node node)
    {
        if (!ManagerCandidates.IsManager(node))
        {
            return node.Role == NodeRole.Manager ? "is still being demoted to a worker" : null;
        }

        if (node.ManagerStatus is null || node.ManagerStatus.Reachability == Reachability.Unknown)
        {
            return "is being promoted to a manager and cannot vote yet";
        }

        return node.IsEphemeral() && !IsPresent(node) ? "is stopping or lost but is still a manager" : null;
    }

    private static bool IsAbsentManagerOfSameMachine(Node node, Node own) =>
        ManagerCandidates.IsManager(node)
        && !IsPresent(node)
        && ManagerSite.GetMachine(node) is { Length: > 0 } machine
        && machine == ManagerSite.GetMachine(own);

    private static bool IsPresent(Node manager) =>
        manager is { Status.State: NodeState.Ready, ManagerStatus.Reachability: Reachability.Reachable };
}
