// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Scheduler.Internal;

/// <summary>Accepts nodes that meet all placement constraints. No node meets an invalid constraint.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ConstraintFilter : IFilterPlugin
{
    private const string Reason = "scheduling constraints not satisfied";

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
            return Reason;
        }

        foreach (ConstraintExpression constraint in constraints)
        {
            if (!constraint.Matches(node.Node))
            {
                return Reason;
            }
        }

        return null;
    }
}
