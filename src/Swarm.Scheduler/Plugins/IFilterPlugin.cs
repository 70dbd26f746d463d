// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>Rejects nodes that cannot run a task.</summary>
/// <remarks>
/// The result must depend only on the task, the node and objects read from the context. Adding tasks to a node must never turn a rejection
/// into an acceptance, because a rejected node is not rechecked while a service version's tasks are being placed.
/// </remarks>
public interface IFilterPlugin : IPlacementPlugin
{
    /// <summary>Gets the changes that should trigger a retry of tasks that this plugin rejected.</summary>
    /// <value>
    /// By default, any node change, including a task releasing its resources. If you supply hints for other objects, also include
    /// <see cref="QueueingHint.ForNodes"/>.
    /// </value>
    IReadOnlyList<QueueingHint> QueueingHints => QueueingHint.AllNodeChanges;

    /// <summary>Checks whether a node can run a task.</summary>
    /// <param name="context">The context for the task being placed.</param>
    /// <param name="node">The node and its free resources.</param>
    /// <returns>
    /// A rejection reason such as "no license", or null if the node can run the task. Keep the set of reasons small, because the scheduler
    /// groups nodes by reason.
    /// </returns>
    string? Filter(PlacementContext context, NodeInfo node);

    /// <summary>Formats a rejection reason for the task status.</summary>
    /// <param name="context">The context for the task being placed.</param>
    /// <param name="reason">The reason that <see cref="Filter"/> returned.</param>
    /// <param name="nodes">The number of nodes that were rejected for this reason, at least 1.</param>
    /// <returns>The message. By default, the reason and node count, such as "no license on 3 nodes".</returns>
    string Explain(PlacementContext context, string reason, int nodes) => Rejections.Describe(reason, nodes);
}
