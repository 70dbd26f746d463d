// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;

namespace Swarm.Client;

/// <summary>A human-readable preview of how a drain will affect tasks. Immutable.</summary>
/// <remarks>Destination nodes are a prediction that does not account for cluster volumes or custom placement plugins.</remarks>
/// <param name="Effects">Sentences describing the tasks that will move or stop safely, ordered by service.</param>
/// <param name="Warnings">
/// Sentences describing the tasks that will be interrupted, must wait for their data, or do not fit on any other node.
/// </param>
public sealed record DrainPlan(IReadOnlyList<string> Effects, IReadOnlyList<string> Warnings)
{
    /// <summary>Gets the node IDs in drain order. Nodes with no tasks to move come last.</summary>
    public IReadOnlyList<string> NodeIds { get; init; } = [];

    /// <summary>Gets the bytes in the volumes that will move, as far as their nodes can tell.</summary>
    public long BytesToMove { get; init; }

    /// <summary>Gets a rough estimate of the longest time that a task will be down for the move of its volumes.</summary>
    public TimeSpan EstimatedDowntime { get; init; }

    /// <summary>Creates a plan from the cluster state, without side effects.</summary>
    /// <param name="nodeIds">The ids of the nodes to drain.</param>
    /// <param name="deadline">See <see cref="DrainOperations.StartAsync"/>.</param>
    /// <param name="nodes">All nodes in the cluster.</param>
    /// <param name="services">All services in the cluster.</param>
    /// <param name="tasks">All tasks in the cluster.</param>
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
