// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;

namespace Swarm.Client;

/// <summary>What a drain will do to the tasks of some nodes, in words. Immutable.</summary>
/// <remarks>The new nodes are a forecast. It knows neither cluster volumes nor the placement plugins of an application.</remarks>
/// <param name="Effects">What moves and what stops without a risk. Complete sentences, ordered by service.</param>
/// <param name="Warnings">What is interrupted, what waits for its data, and what fits on no other node. Complete sentences.</param>
public sealed record DrainPlan(IReadOnlyList<string> Effects, IReadOnlyList<string> Warnings)
{
    /// <summary>Gets the ids of the nodes in the order in which to drain them. Nodes without a task that moves are last.</summary>
    public IReadOnlyList<string> NodeIds { get; init; } = [];

    /// <summary>Creates a plan from the state of the cluster. Pure.</summary>
    /// <param name="nodeIds">The ids of the nodes to drain.</param>
    /// <param name="deadline">See <see cref="DrainOperations.StartAsync"/>.</param>
    /// <param name="nodes">All nodes of the cluster.</param>
    /// <param name="services">All services of the cluster.</param>
    /// <param name="tasks">All tasks of the cluster.</param>
    public static DrainPlan Of(
        IReadOnlyCollection<string> nodeIds,
        TimeSpan? deadline,
        IReadOnlyCollection<Node> nodes,
        IReadOnlyCollection<Service> services,
        IReadOnlyCollection<ClusterTask> tasks,
        DateTimeOffset now
    )
    {
        ArgumentNullException.ThrowIfNull(nodeIds);
        ArgumentNullException.ThrowIfNull(nodes);
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(tasks);
        return new DrainPlanner(nodeIds, deadline, nodes, tasks, now).Plan(services);
    }
}
