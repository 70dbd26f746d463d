// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>Rejects nodes that cannot run a task.</summary>
/// <remarks>
/// The result must depend only on the task, the node and the objects that the context returns. A node that was rejected is not checked
/// again while the tasks of one service version are placed. So more tasks on a node must not turn a rejection into an acceptance.
/// </remarks>
public interface IFilterPlugin : IPlacementPlugin
{
    /// <summary>Gets the changes that can help a task that this plugin rejected. The task is tried again after such a change.</summary>
    /// <value>
    /// Default: all changes of nodes, and all tasks that release resources of their node. If you add hints for other objects, also add
    /// <see cref="QueueingHint.ForNodes"/>.
    /// </value>
    IReadOnlyList<QueueingHint> QueueingHints => QueueingHint.AllNodeChanges;

    /// <summary>Checks whether a node can run a task.</summary>
    /// <param name="context">The task.</param>
    /// <param name="node">The node and its free resources.</param>
    /// <returns>
    /// Null if the node can run the task. Otherwise the reason, such as "no licence". Use few different texts, because the scheduler counts
    /// the nodes for each reason.
    /// </returns>
    string? Filter(PlacementContext context, NodeInfo node);

    /// <summary>Explains a reason in words, for the status of the task.</summary>
    /// <param name="context">The task.</param>
    /// <param name="reason">The reason that <see cref="Filter"/> returned.</param>
    /// <param name="nodes">The number of nodes that were rejected for this reason, at least 1.</param>
    /// <returns>Default: the reason and the number, such as "no licence on 3 nodes".</returns>
    string Explain(PlacementContext context, string reason, int nodes) => Rejections.Describe(reason, nodes);
}
