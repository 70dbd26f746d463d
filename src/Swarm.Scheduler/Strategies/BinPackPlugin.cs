// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>The binpack strategy, which fills one node before using the next so that others stay free for large tasks.</summary>
/// <remarks>
/// Only reservations and <c>max_replicas</c> cap the tasks per node. Without them, all of a service's tasks land on one node.
/// </remarks>
internal sealed class BinPackPlugin : IScorePlugin
{
    /// <inheritdoc/>
    public string Name => "binpack";

    /// <summary>Scores a node by the percentage of its CPU and memory that would be reserved after placing the task.</summary>
    /// <param name="context">The context for the task being placed.</param>
    /// <returns>The average of the two percentages, where 100 means full.</returns>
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
