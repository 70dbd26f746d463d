// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;
using Swarm.Scheduler.Internal;

namespace Swarm.Scheduler;

/// <summary>
/// Explains why a node that has not described itself is not suitable. It rejects no node itself. Other filters do, because the node has not
/// reported the value that they compare.
/// </summary>
internal sealed class DescribedFilter : IFilterPlugin
{
    public string Name => "described";

    public IReadOnlyList<QueueingHint> QueueingHints { get; } =
    [QueueingHint.ForNodes(NodeChangeKinds.Capacity | NodeChangeKinds.Plugins | NodeChangeKinds.Attributes)];

    /// <summary>Whether a filter rejected a node only because the node has not reported the value.</summary>
    public static bool IsUnknown(PlacementContext context, NodeInfo node, IFilterPlugin rejectedBy) =>
        !node.IsDescribed
        && rejectedBy switch
        {
            ResourceFilter or PluginFilter or PlatformFilter => true,
            ConstraintFilter => context.Requirements.Constraints is { } constraints
                && !ReservedNodes.Excludes(node.Node, context.Task.Spec)
                && Array.TrueForAll(constraints, c => c.Allows(node.Node)),
            _ => false,
        };

    public string? Filter(PlacementContext context, NodeInfo node) => null;

    public string Explain(PlacementContext context, string reason, int nodes) =>
        nodes == 1 ? "1 node is still starting or cannot reach Docker" : $"{nodes} nodes are still starting or cannot reach Docker";
}
