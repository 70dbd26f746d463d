// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Scheduler;

/// <summary>
/// Accepts nodes with enough free CPU, memory and generic resources for the reservations of the task. Ignores limits. Claims the generic
/// resources.
/// </summary>
public sealed class ResourceFilter : IFilterPlugin, IReservePlugin
{
    /// <inheritdoc/>
    public string Name => "resources";

    /// <inheritdoc/>
    public IReadOnlyList<QueueingHint> QueueingHints { get; } = [QueueingHint.ForNodes(NodeChangeKinds.Capacity)];

    /// <inheritdoc/>
    public string? Filter(PlacementContext context, NodeInfo node)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(node);
        bool enough = true;
        foreach (ResourceShortage resource in context.Requirements.Resources)
        {
            enough &= resource.Check(node);
        }

        return enough ? null : "insufficient resources";
    }

    /// <inheritdoc/>
    public string Explain(PlacementContext context, string reason, int nodes)
    {
        ArgumentNullException.ThrowIfNull(context);
        string text = Rejections.Describe(reason, nodes);
        string details = string.Join(", ", context.Requirements.Resources.Where(static r => r.Nodes > 0).Select(r => r.Explain(nodes)));
        return details.Length == 0 ? text : $"{text}: {details}";
    }

    /// <inheritdoc/>
    public IReadOnlyList<GenericResource> Reserve(PlacementContext context, NodeInfo node)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(node);
        return node.ChooseGenericResources(context.Task);
    }
}
