// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>The default strategy, which spreads a service's tasks across nodes.</summary>
/// <remarks>
/// Nodes are ranked by the service's active task count, then total active tasks, then ID. The scheduler already keeps nodes in this order,
/// so it calls <see cref="Score"/> only when other score plugins are present.
/// </remarks>
internal sealed class SpreadScorePlugin : IScorePlugin
{
    /// <inheritdoc/>
    public string Name => "spread";

    /// <summary>Scores a node as 100 divided by the number of tasks the service would have there.</summary>
    /// <param name="context">The context for the task being placed.</param>
    /// <returns>100 for the service's first task on the node, then 50, 33, 25 and so on.</returns>
    public int Score(PlacementContext context, NodeInfo node)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(node);
        return IScorePlugin.MaxScore / (node.GetActiveTaskCount(context.Task.ServiceId) + 1);
    }
}
