// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager;
using Swarm.Raft;
using Swarm.Store;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>
/// Checks the nodes of <see cref="SimulatedManagers"/> against their last commands: the stored nodes, Raft membership, certificates, and
/// what each node does and reports.
/// </summary>
internal static class SimulatedManagersCheck
{
    /// <summary>Finds the first discrepancy, ignoring offline nodes.</summary>
    /// <param name="nodes">All nodes in the cluster.</param>
    /// <returns>The discrepancy, or null if each node reflects its last command.</returns>
    public static string? FindProblem(IReadOnlyList<SimulatedNode> nodes)
    {
        SimulatedNode[] running = [.. nodes.Where(static n => !n.IsOff)];
        foreach (SimulatedNode node in running)
        {
            if (!node.Started.IsCompleted || !node.Command.IsCompleted)
            {
                string what = node.Started.IsCompleted ? "a command for" : "the start of";
                return $"{what} {node.Name} has not completed. {Describe(node)}";
            }

            // Startup and commands must never fail.
            node.Started.GetAwaiter().GetResult();
            node.Command.GetAwaiter().GetResult();
        }

        SimulatedNode[] leaders = [.. running.Where(static n => n.Node.Manager is { Writer.IsLeading: true })];
        if (leaders is not [SimulatedNode leader])
        {
            return $"there are {leaders.Length} leaders";
        }

        if (running.Select(node => FindProblem(node, leader)).FirstOrDefault(static problem => problem is not null) is { } difference)
        {
            return difference;
        }

        int members = leader.Node.Manager!.ManagerStatuses.Members.Count;
        ConfState group = leader.Node.Lifecycle.Consensus!.Node.Members;
        int managers = nodes.Count(static n => !n.IsRemoved && n.Role == NodeRole.Manager);
        return members == managers && group.Voters.Count == managers && group.Learners.Count == 0
            ? null
            : $"{managers} managers were requested, but there are {members}, with the Raft group {group}";
    }

    /// <summary>Finds an acknowledged write that a manager is missing, or a difference between two managers.</summary>
    /// <param name="nodes">All nodes in the cluster, which must be healthy.</param>
    /// <returns>The difference, or null if all managers have the same state.</returns>
    public static string? FindLostWrite(IReadOnlyList<SimulatedNode> nodes, SimulatedOperator writer)
    {
        if (!writer.Writing.IsCompleted)
        {
            return "the managers did not acknowledge a write";
        }

        writer.Writing.GetAwaiter().GetResult();

        // A removed manager may still be running, but serves no requests.
        StoreView[] states =
        [
            .. nodes
                .Where(static n => n is { Role: NodeRole.Manager, IsRemoved: false, IsOff: false })
                .Select(static n => n.Node.Manager!.Writer.Committed),
        ];
        foreach (StoreView state in states)
        {
            string lost = string.Join(", ", writer.Written.Except(state.All<Config>().Select(static c => c.Spec.Annotations.Name)));
            if (lost.Length > 0)
            {
                return $"a manager is missing these acknowledged writes: {lost}";
            }
        }

        return states.All(s => s.All<Config>().SequenceEqual(states[0].All<Config>()) && s.All<Node>().SequenceEqual(states[0].All<Node>()))
            ? null
            : "two managers have different states";
    }

    private static string? FindProblem(SimulatedNode node, SimulatedNode leader)
    {
        SwarmManager manager = leader.Node.Manager!;
        Node? stored = manager.Writer.Committed.Get<Node>(node.Id);
        ManagerMember? member = manager.ManagerStatuses.Members.FirstOrDefault(m => m.NodeId == node.Id);
        bool isExpected = node.IsRemoved
            ? stored is null && member is null && IsRemoved(node)
            : stored is not null
                && IsStoredAs(stored, node.Role)
                && IsRunning(node)
                && (node.Role == NodeRole.Manager ? IsMember(node, member, leader) : member is null && IsWorker(node));
        string requested = node.IsRemoved ? "removed" : $"a {node.Role}";
        return isExpected
            ? null
            : $"{node.Name} must be {requested}, but the cluster has {member?.ToString() ?? "no member"} "
                + $"and {stored?.ToString() ?? "no node"}. {Describe(node)}"
                + (leader == node ? "" : $"\nThe leader {leader.Name}: {Describe(leader)}");
    }

    private static bool IsStoredAs(Node stored, NodeRole role) =>
        stored.Role == role
        && stored.Spec?.DesiredRole == role
        && stored.Status?.State == NodeStatus.Types.State.Ready
        && stored.Certificate?.Status?.State == IssuanceStatus.Types.State.Issued;

    // The manager may still be running without a leader, because one manager's word does not prove that the others removed it.
    private static bool IsRemoved(SimulatedNode node) => node.Node.Status is { State: SwarmNodeState.Removed, HasLeader: false };

    private static bool IsRunning(SimulatedNode node)
    {
        SwarmNodeStatus status = node.Node.Status;
        return status.IsReady
            && status.NodeId == node.Id
            && status.Role == node.Role
            && status is { SessionProblem: "", ManagerProblem: "", CertificateProblem: "" };
    }

    private static bool IsWorker(SimulatedNode node) =>
        node.Node.Status is { State: SwarmNodeState.Worker, HasManager: false } && !node.Directory.Manager.HasState;

    // Each manager must have the complete state, and know the leader.
    private static bool IsMember(SimulatedNode node, ManagerMember? member, SimulatedNode leader)
    {
        StoreView state = leader.Node.Manager!.Writer.Committed;
        return node.Node.Status.State == SwarmNodeState.Manager
            && node.Node.Manager is { } manager
            && member is { Reachability: RaftMemberStatus.Types.Reachability.Reachable }
            && member.Addr == node.Endpoint
            && leader.Node.Lifecycle.Consensus!.Node.Members.Voters.Contains(member.RaftId)
            && manager.Writer.Committed.Index == state.Index
            && manager.ManagerStatuses.Members.Where(static m => m.IsLeader).Select(static m => m.NodeId).SequenceEqual([leader.Id]);
    }

    private static string Describe(SimulatedNode node)
    {
        ManagerConsensus? raft = node.Node.Lifecycle.Consensus;
        string group = raft is null ? "" : $". Raft id {raft.RaftId}, leader {raft.Node.Leader}, group {raft.Node.Members}";
        return $"The node reports {node.Node.Status}{group}";
    }
}
