// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>Accepts nodes that list the runtime and the volume, network and log drivers of the task as plugins.</summary>
public sealed class PluginFilter : IFilterPlugin
{
    /// <inheritdoc/>
    public string Name => "plugins";

    /// <inheritdoc/>
    public IReadOnlyList<QueueingHint> QueueingHints { get; } = [QueueingHint.ForNodes(NodeChangeKinds.Plugins)];

    /// <inheritdoc/>
    public string? Filter(PlacementContext context, NodeInfo node)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(node);
        return context.Requirements.Drivers.AreOn(node.Node) ? null : "missing plugin";
    }

    /// <inheritdoc/>
    public string Explain(PlacementContext context, string reason, int nodes)
    {
        ArgumentNullException.ThrowIfNull(context);
        return $"{Rejections.Describe(reason, nodes)}: {context.Requirements.Drivers.DescribeMissing()}";
    }
}
