// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>
/// Accepts nodes that meet all constraints and are not reserved for other workloads. An invalid constraint matches no nodes.
/// </summary>
internal sealed class ConstraintFilter : IFilterPlugin, ISharedFilter
{
    /// <inheritdoc/>
    public string Name => "constraints";

    /// <inheritdoc/>
    public IReadOnlyList<QueueingHint> QueueingHints { get; } = [QueueingHint.ForNodes(NodeChangeKinds.Attributes)];

    /// <inheritdoc/>
    public string? Filter(PlacementContext context, NodeInfo node)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(node);
        if (context.Requirements.Constraints is not { } constraints)
        {
            return ConstraintExpression.DefaultReason;
        }

        foreach (ConstraintExpression constraint in constraints)
        {
            if (!constraint.Matches(node.Node))
            {
                return constraint.UnmetReason;
            }
        }

        return node.ReservedReason is { } reason && ReservedNodes.Excludes(node.Node, context.Task.Spec) ? reason : null;
    }

    /// <inheritdoc/>
    public string Explain(PlacementContext context, string reason, int nodes)
    {
        ArgumentNullException.ThrowIfNull(context);
        string text = Rejections.Describe(reason, nodes);
        string? error = context.Requirements.ConstraintError;
        return error is null ? text : $"{text}: {error}";
    }

    bool ISharedFilter.HaveSameNeeds(PlacementContext a, PlacementContext b) =>
        Equals(a.Task.Spec?.Placement?.Constraints, b.Task.Spec?.Placement?.Constraints)
        && (a.Task.Spec?.Attachment is null) == (b.Task.Spec?.Attachment is null);
}
