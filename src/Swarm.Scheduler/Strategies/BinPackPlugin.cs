// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>The strategy "binpack": fills a node before it uses the next, so that other nodes stay free for large tasks.</summary>
/// <remarks>
/// Only reservations and <c>max_replicas</c> limit the number of tasks on a node. A service without them gets all its tasks on one node.
/// </remarks>
internal sealed class BinPackPlugin : IScorePlugin
{
    /// <inheritdoc/>
    public string Name => PlacementLabels.BinPack;

    /// <summary>Rates a node: the percentage of its CPU and memory that is reserved after it got the task.</summary>
    /// <param name="context">The task.</param>
    /// <returns>The average of both percentages. 100 for a node that is full.</returns>
    public int Score(PlacementContext context, NodeInfo node)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(node);
        Resources? all = node.Node.Description?.Resources;
        int cpu = PercentageOf(all?.NanoCpus ?? 0, node.FreeNanoCpus, TaskDemands.NanoCpus(context.Task));
        int memory = PercentageOf(all?.MemoryBytes ?? 0, node.FreeMemoryBytes, TaskDemands.MemoryBytes(context.Task));
        return (cpu + memory) / 2;
    }

    private static int PercentageOf(long all, long free, long needed) =>
        all <= 0 ? 0 : (int)Math.Clamp(100.0 * ((double)all - free + needed) / all, 0, IScorePlugin.MaxScore);
}
