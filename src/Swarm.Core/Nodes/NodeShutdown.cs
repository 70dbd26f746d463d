// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Defines how the cluster state shows that a node is shutting down or restarting, or that its program has ended.</summary>
/// <remarks>
/// The node has the state DISCONNECTED and a special status message. So it gets no new tasks. The API has no other field that all readers
/// of the state keep.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NodeShutdown
{
    /// <summary>The manager feature that accepts shutdown announcements (<c>swarm.ext.v1.Departure</c>).</summary>
    public const string Feature = "departure";

    /// <summary>The status message of a node whose host is stopping or has stopped.</summary>
    public const string Message = "the host is stopping";

    /// <summary>The status message of a node that stops and starts again soon. Its tasks continue.</summary>
    public const string RestartMessage = "the node is restarting";

    /// <summary>The status message of a node whose connection closed, and that did not connect again at once.</summary>
    public const string EndedMessage = "the program of the node seems to have ended";

    /// <summary>The error of a task that ran inside an earlier process of its node.</summary>
    public const string EndedTaskError = "the work does not run, because the program of its node has restarted";

    /// <summary>Gets whether the program of a node seems to have ended without an announcement.</summary>
    /// <returns>True until the node connects again, or until it is DOWN.</returns>
    public static bool HasEnded(this Node node) => node.Status is { State: NodeStatus.Types.State.Disconnected, Message: EndedMessage };

    /// <summary>Gets whether a task has ended with the program of its node. Containers and processes continue without this program.</summary>
    public static bool HasEndedWith(this Node node, ClusterTask task) =>
        node.HasEnded() && RuntimeNames.Get(task.Spec) == RuntimeNames.InProcess;

    /// <summary>Gets whether the managers no longer count on a task of a node: the node is DOWN, or the task has ended with its program.</summary>
    public static bool HasLost(this Node node, ClusterTask task) =>
        node.Status?.State == NodeStatus.Types.State.Down || node.HasEndedWith(task);

    /// <summary>Gets whether a node has announced its shutdown and is still stopping its tasks.</summary>
    /// <returns>True from the announcement until the session of the node ends.</returns>
    public static bool IsLeaving(this Node node) => node.Status is { State: NodeStatus.Types.State.Disconnected, Message: Message };

    /// <summary>Gets whether a node can stop its tasks in an orderly way: it is drained, or its host is shutting down.</summary>
    public static bool IsDrainedOrLeaving(this Node node) =>
        node.Spec?.Availability == NodeSpec.Types.Availability.Drain || node.IsLeaving();

    /// <summary>Gets whether all tasks must leave a node. Null means a removed node.</summary>
    public static bool MustBeEmpty(this Node? node) =>
        node is null || node.Status?.State == NodeStatus.Types.State.Down || node.IsDrainedOrLeaving();
}
