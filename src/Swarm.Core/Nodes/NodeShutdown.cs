// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Determines from cluster state whether a node is shutting down, is restarting or has exited.</summary>
/// <remarks>Such a node is in the DISCONNECTED state with a <see cref="StatusReason"/> and receives no new tasks.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NodeShutdown
{
    /// <summary>The manager feature that accepts shutdown announcements (<c>swarm.ext.v1.Departure</c>).</summary>
    public const string Feature = "departure";

    /// <summary>Gets whether a node's process appears to have exited without announcing a shutdown.</summary>
    /// <returns>True until the node reconnects or is marked down.</returns>
    public static bool HasExited(this Node node) =>
        node.Status?.State == NodeStatus.Types.State.Disconnected && node.Status.GetReason() == StatusReason.NodeExited;

    /// <summary>Gets whether a task was lost when its node's process exited. Container and process tasks survive such an exit.</summary>
    public static bool HasExitedWith(this Node node, ClusterTask task) =>
        node.HasExited() && RuntimeNames.Get(task.Spec) == RuntimeNames.InProcess;

    /// <summary>Gets whether a task is considered lost, because its node is down or it ran inside a node process that has exited.</summary>
    public static bool HasLost(this Node node, ClusterTask task) =>
        node.Status?.State == NodeStatus.Types.State.Down || node.HasExitedWith(task);

    /// <summary>Gets whether a node has announced its shutdown and is still stopping its tasks.</summary>
    /// <returns>True from the announcement until the node's session closes.</returns>
    public static bool IsLeaving(this Node node) =>
        node.Status?.State == NodeStatus.Types.State.Disconnected && node.Status.GetReason() == StatusReason.NodeStopping;

    /// <summary>Gets whether a node should stop its tasks gracefully because it is drained, or its host or cluster is stopping.</summary>
    public static bool IsDrainedOrLeaving(this Node node) =>
        node.Spec?.Availability == NodeSpec.Types.Availability.Drain || node.IsLeaving() || OtherCluster.IsClusterStopped(node);

    /// <summary>Gets whether a running task may stay on its node while a drain is still in progress.</summary>
    public static bool KeepsWhileDraining(this Node node, ClusterTask task) =>
        node.IsDraining()
        && task.Status?.State == TaskState.Running
        && !node.HasLost(task)
        && !node.IsLeaving()
        && !OtherCluster.IsClusterStopped(node);

    /// <summary>Gets whether all tasks must be evicted from a node. Pass null for a node that has been removed.</summary>
    public static bool MustBeEmpty(this Node? node) =>
        node is null || node.Status?.State == NodeStatus.Types.State.Down || node.IsDrainedOrLeaving();
}
