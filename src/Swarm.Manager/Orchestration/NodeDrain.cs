// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Orchestration.Slots;
using Swarm.Store;

namespace Swarm.Orchestration;

/// <summary>Decides that the tasks of a node must stop: the node is drained, down or removed, or its host is shutting down.</summary>
/// <remarks>
/// There is no separate controller for a drain. The orchestrator of each service checks its slots after a change of their node.
/// <see cref="SlotPlanner"/> then stops the task and creates its replacement. <see cref="GlobalOrchestrator"/> only stops the task.
/// </remarks>
internal static class NodeDrain
{
    public static bool MustLeave(ClusterTask task, IStoreReader head) =>
        task.NodeId.Length > 0 && (head.Get<Node>(task.NodeId) is not { } node || node.HasLost(task) || IsDrainedOrLeaving(node));

    /// <summary>Whether all tasks must leave a node. Null means a removed node.</summary>
    public static bool MustBeEmpty(Node? node) => node is null || NodeRules.IsDown(node) || IsDrainedOrLeaving(node);

    /// <summary>Whether the node can stop its tasks in an orderly way: it is drained, or its host is shutting down.</summary>
    public static bool IsDrainedOrLeaving(Node node) => node.Spec?.Availability == NodeSpec.Types.Availability.Drain || node.IsLeaving();
}
