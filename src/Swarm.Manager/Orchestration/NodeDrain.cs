// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Decides that the tasks of a node must stop: the node is drained, down or removed, or its host is shutting down.</summary>
/// <remarks>
/// There is no separate controller for a drain. The orchestrator of each service checks its slots after a change of their node.
/// <see cref="Swarm.Manager.SlotPlanner"/> then stops the task and creates its replacement. <see cref="GlobalOrchestrator"/> only stops the task.
/// </remarks>
internal static class NodeDrain
{
    public static bool MustLeave(ClusterTask task, IStoreReader head) =>
        task.NodeId.Length > 0 && (head.Get<Node>(task.NodeId) is not { } node || node.HasLost(task) || node.IsDrainedOrLeaving());
}
