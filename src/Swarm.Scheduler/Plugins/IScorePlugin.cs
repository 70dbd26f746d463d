// SPDX-License-Identifier: Apache-2.0
using Swarm.Scheduler.Internal;

namespace Swarm.Scheduler;

/// <summary>Prefers some of the nodes that can run a task.</summary>
/// <remarks>
/// <para>
/// The scheduler multiplies each score by the weight of its plugin and adds the results. The node with the highest total gets the task. The
/// strategy of the service, spread or bin packing, is one of the plugins. It also decides between nodes
/// with the same total.
/// </para>
/// <para>
/// For each task, only the first <see cref="PlacementOptions.MaxScoredNodes"/> suitable nodes in the order of the strategy are compared.
/// </para>
/// </remarks>
public interface IScorePlugin : IPlacementPlugin
{
    /// <summary>The score of the best node.</summary>
    const int MaxScore = 100;

    /// <summary>The maximum of <see cref="Weight"/>.</summary>
    const int MaxWeight = 1_000;

    /// <summary>Gets the factor for the scores of this plugin.</summary>
    /// <value>1 to 1,000; default 1.</value>
    int Weight => 1;

    /// <summary>Rates a node for a task. The result must depend only on the task, the node and the objects of the context.</summary>
    /// <param name="context">The task.</param>
    /// <param name="node">A node that all filters accept, and its free resources.</param>
    /// <returns>0 for the worst node to 100 for the best node. Any other value is treated like an exception.</returns>
    int Score(PlacementContext context, NodeInfo node);
}
