// SPDX-License-Identifier: Apache-2.0
using Swarm.Hosting;

namespace Swarm.EngineApi.Clusters;

/// <summary>Describes the node's state using Docker's wording.</summary>
internal static class NodeStates
{
    public const string NoSwarm =
        "This node is not a swarm manager. Use \"docker swarm init\" or \"docker swarm join\" to connect this node to swarm and try again.";

    public const string Worker =
        "This node is not a swarm manager. Worker nodes can't be used to view or modify cluster state. "
        + "Please run this command on a manager node or promote the current node to a manager.";

    public const string Starting = "This node is not a swarm manager. Manager is being prepared or has trouble connecting to the cluster.";

    public const string Locked =
        "Swarm is encrypted and needs to be unlocked before it can be used. Please use \"docker swarm unlock\" to unlock it.";

    /// <summary>Gets the state for <c>LocalNodeState</c>: inactive, pending, active, locked or error.</summary>
    public static string GetLocalState(SwarmNodeStatus status) =>
        status.State switch
        {
            SwarmNodeState.NoCluster => "inactive",
            SwarmNodeState.Creating or SwarmNodeState.Joining or SwarmNodeState.Leaving => "pending",
            SwarmNodeState.Worker or SwarmNodeState.Manager => "active",
            SwarmNodeState.Locked => "locked",
            _ => "error",
        };

    /// <summary>Gets the state, plus the role if the node is active, as in <c>active/manager</c>.</summary>
    public static string GetStateAndRole(SwarmNodeStatus status) =>
        status.State switch
        {
            SwarmNodeState.Worker => "active/worker",
            SwarmNodeState.Manager => "active/manager",
            _ => GetLocalState(status),
        };

    /// <summary>Determines why this node cannot read or modify the cluster.</summary>
    /// <returns>The error message for the client, or null if the node is a running manager.</returns>
    public static string? FindProblem(SwarmNodeStatus status) =>
        status.State switch
        {
            SwarmNodeState.Manager => status.HasManager ? null : Starting,
            SwarmNodeState.Worker => Worker,
            SwarmNodeState.Creating or SwarmNodeState.Joining => Starting,
            SwarmNodeState.Locked => Locked,
            SwarmNodeState.Removed =>
                "This node was removed from its swarm. Use \"docker swarm leave --force\", then \"docker swarm join\" to rejoin.",
            SwarmNodeState.Failed => $"This node belongs to a swarm but cannot start: {status.StateReason}",
            _ => NoSwarm,
        };
}
