// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>Determines how a node's state affects its tasks.</summary>
internal static class NodeAvailabilityRules
{
    public static bool AcceptsTasks(Node node) =>
        node.Status?.State == NodeStatus.Types.State.Ready
        && (node.Spec?.Availability ?? NodeSpec.Types.Availability.Active) == NodeSpec.Types.Availability.Active
        && !OtherCluster.IsClusterStopped(node);

    /// <summary>Determines whether a node change could affect existing tasks or allow new ones.</summary>
    public static bool CanAffectTasks(Node? before, Node? after) =>
        before is null
        || after is null
        || before.Status?.State != after.Status?.State
        || before.IsLeaving() != after.IsLeaving()
        || before.HasExited() != after.HasExited()
        || before.Status?.Addr != after.Status?.Addr
        || before.Role != after.Role
        || !Equals(before.Spec, after.Spec)
        || !Equals(before.Description, after.Description);
}
