// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>The default strategy: distributes the tasks of a service over the nodes.</summary>
/// <remarks>
/// Nodes with fewer active tasks of the service are first, then nodes with fewer active tasks of all services, then nodes with a lower id.
/// The scheduler keeps the nodes in this order. So it calls <see cref="Score"/> only if there are other scores to compare with.
/// </remarks>
internal sealed class SpreadScorePlugin : IScorePlugin
{
    /// <inheritdoc/>
    public string Name => PlacementLabels.Spread;

    /// <summary>Rates a node: 100 divided by the number of tasks that the service would have on it.</summary>
    /// <param name="context">The task.</param>
    /// <returns>100 for the first task of the service on the node, then 50, 33, 25 and so on.</returns>
    public int Score(PlacementContext context, NodeInfo node)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(node);
        return IScorePlugin.MaxScore / (node.ActiveTasksOf(context.Task.ServiceId) + 1);
    }
}
