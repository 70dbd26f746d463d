// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;
using Swarm.Scheduler.Internal;

namespace Swarm.Scheduler;

/// <summary>
/// Supplies a clearer explanation when another filter rejects a node only because it has not reported its description yet. Never rejects a
/// node itself.
/// </summary>
internal sealed class DescribedFilter : IFilterPlugin, ISharedFilter
{
    public string Name => "described";

    public IReadOnlyList<QueueingHint> QueueingHints { get; } =
    [QueueingHint.ForNodes(NodeChangeKinds.Capacity | NodeChangeKinds.Plugins | NodeChangeKinds.Attributes)];

    /// <summary>Determines whether a node was rejected only because it has not reported the value that the filter checks.</summary>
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
        nodes == 1
            ? "1 node has not reported its description, for example because it is still starting or cannot reach Docker"
            : $"{nodes} nodes have not reported their descriptions, for example because they are still starting or cannot reach Docker";

    bool ISharedFilter.HaveSameNeeds(PlacementContext a, PlacementContext b) => true;
}
