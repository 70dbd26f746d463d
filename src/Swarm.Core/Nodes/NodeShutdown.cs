// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Defines how the cluster state shows that a node is shutting down or restarting, or that its program has ended.</summary>
/// <remarks>
/// The node has the state DISCONNECTED and a <see cref="StatusReason"/>. So it gets no new tasks.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NodeShutdown
{
    /// <summary>The manager feature that accepts shutdown announcements (<c>swarm.ext.v1.Departure</c>).</summary>
    public const string Feature = "departure";

    /// <summary>Gets whether the program of a node seems to have ended without an announcement.</summary>
    /// <returns>True until the node connects again, or until it is DOWN.</returns>
    public static bool HasEnded(this Node node) =>
        node.Status?.State == NodeStatus.Types.State.Disconnected && node.Status.GetReason() == StatusReason.NodeEnded;

    /// <summary>Gets whether a task has ended with the program of its node. Containers and processes continue without this program.</summary>
    public static bool HasEndedWith(this Node node, ClusterTask task) =>
        node.HasEnded() && RuntimeNames.Get(task.Spec) == RuntimeNames.InProcess;

    /// <summary>Gets whether the managers no longer count on a task of a node: the node is DOWN, or the task has ended with its program.</summary>
    public static bool HasLost(this Node node, ClusterTask task) =>
        node.Status?.State == NodeStatus.Types.State.Down || node.HasEndedWith(task);

    /// <summary>Gets whether a node has announced its shutdown and is still stopping its tasks.</summary>
    /// <returns>True from the announcement until the session of the node ends.</returns>
    public static bool IsLeaving(this Node node) =>
        node.Status?.State == NodeStatus.Types.State.Disconnected && node.Status.GetReason() == StatusReason.NodeStopping;

    /// <summary>Gets whether a node can stop its tasks in an orderly way: it is drained, or its host or its cluster is stopping.</summary>
    public static bool IsDrainedOrLeaving(this Node node) =>
        node.Spec?.Availability == NodeSpec.Types.Availability.Drain || node.IsLeaving() || OtherCluster.Stops(node);

    /// <summary>Gets whether a task continues for now, although its node is drained: it runs, and the drain still waits.</summary>
    public static bool KeepsWhileDraining(this Node node, ClusterTask task) =>
        node.IsDraining()
        && task.Status?.State == TaskState.Running
        && !node.HasLost(task)
        && !node.IsLeaving()
        && !OtherCluster.Stops(node);

    /// <summary>Gets whether all tasks must leave a node. Null means a removed node.</summary>
    public static bool MustBeEmpty(this Node? node) =>
        node is null || node.Status?.State == NodeStatus.Types.State.Down || node.IsDrainedOrLeaving();
}
