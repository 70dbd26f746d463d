// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;
using NodeState = Swarm.Api.NodeStatus.Types.State;
using Reachability = Swarm.Api.RaftMemberStatus.Types.Reachability;

namespace Swarm.Manager.Internal;

/// <summary>
/// What a peer concludes from the nodes of its cluster: whether it must wait before it stops, and whether the platform may stop another host.
/// <see cref="ManagerCountMachine"/> makes the changes for which these rules wait. Pure.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class HandoverRules
{
    /// <summary>Checks whether the leader will demote a stopping manager whose state directory lasts.</summary>
    /// <param name="state">The state of this manager.</param>
    /// <param name="nodeId">The node of this manager.</param>
    /// <param name="wanted">The number of managers that the cluster keeps.</param>
    public static bool WillPassOnVote(IStoreReader state, string nodeId, int wanted)
    {
        ArgumentNullException.ThrowIfNull(state);
        return !ManagerCandidates.IsManager(state.Get<Node>(nodeId))
            || IsSurplus(state.All<Node>().Count(ManagerCandidates.IsManager), wanted)
            || state.All<Node>().Any(ManagerCandidates.IsCandidate);
    }

    /// <summary>Finds the reason why the platform must not stop another host yet, after a node has joined.</summary>
    /// <param name="nodes">All nodes, with the status of the managers.</param>
    /// <param name="nodeId">The new node.</param>
    /// <param name="wanted">The number of managers that the cluster keeps.</param>
    /// <returns>The reason in one line. Empty if the node is ready.</returns>
    public static string FindReadinessProblem(IReadOnlyList<Node> nodes, string nodeId, int wanted)
    {
        if (nodes.FirstOrDefault(node => node.Id == nodeId) is not { Status.State: NodeState.Ready } own)
        {
            return "the managers do not know yet that this node runs";
        }

        if (own.ManagerStatus?.Reachability == Reachability.Unreachable)
        {
            return "the leader does not reach this manager yet";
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
            return "this node replaces a manager whose state directory is lost, and cannot vote yet";
        }

        int managers = nodes.Count(ManagerCandidates.IsManager);
        int target = GetTarget(wanted, managers + nodes.Count(ManagerCandidates.IsCandidate));
        return managers < target ? $"the cluster has only {managers} of {target} managers yet" : "";
    }

    /// <summary>Gets the number of managers for a number of nodes. It is odd.</summary>
    public static int GetTarget(int wanted, int nodes)
    {
        int possible = Math.Min(wanted, nodes);
        return possible % 2 == 0 ? possible - 1 : possible;
    }

    /// <summary>Checks whether the cluster survives as many failures with one manager less.</summary>
    internal static bool IsSurplus(int managers, int wanted) => managers > wanted || managers % 2 == 0;

    // A manager with a lasting directory can be off for a long time. That must not keep other hosts out of service.
    private static string? FindChange(Node node)
    {
        if (!ManagerCandidates.IsManager(node))
        {
            return node.Role == NodeRole.Manager ? "is still becoming a worker" : null;
        }

        if (node.ManagerStatus is null or { Reachability: Reachability.Unknown })
        {
            return "is becoming a manager, and cannot vote yet";
        }

        return node.IsEphemeral() && !IsPresent(node) ? "stops or is lost, and is still a manager" : null;
    }

    private static bool IsAbsentManagerOfSameMachine(Node node, Node own) =>
        ManagerCandidates.IsManager(node)
        && !IsPresent(node)
        && ManagerSite.GetMachine(node) is { Length: > 0 } machine
        && machine == ManagerSite.GetMachine(own);

    private static bool IsPresent(Node manager) =>
        manager is { Status.State: NodeState.Ready, ManagerStatus.Reachability: Reachability.Reachable };
}
