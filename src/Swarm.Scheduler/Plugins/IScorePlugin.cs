// SPDX-License-Identifier: Apache-2.0
using Swarm.Scheduler.Internal;

namespace Swarm.Scheduler;

/// <summary>Ranks the nodes that can run a task.</summary>
/// <remarks>
/// <para>The task goes to the node with the highest weighted sum of scores. The service's strategy, spread or binpack, contributes one of
/// the scores and also breaks ties.</para>
/// <para>Only the first <see cref="PlacementOptions.MaxScoredNodes"/> suitable nodes, in strategy order, are scored for each task.</para>
/// </remarks>
public interface IScorePlugin : IPlacementPlugin
{
    /// <summary>The highest possible score.</summary>
    const int MaxScore = 100;

    /// <summary>The maximum value of <see cref="Weight"/>.</summary>
    const int MaxWeight = 1_000;

    /// <summary>Gets the multiplier applied to this plugin's scores.</summary>
    /// <value>A value from 1 to 1,000. The default is 1.</value>
    int Weight => 1;

    /// <summary>Scores a node for a task. The result must depend only on the task, the node and objects read from the context.</summary>
    /// <param name="context">The context for the task being placed.</param>
    /// <param name="node">A node that passed all filters, and its free resources.</param>
    /// <returns>A score from 0 (worst) to 100 (best). Any other value is treated as a plugin error.</returns>
    int Score(PlacementContext context, NodeInfo node);
}
