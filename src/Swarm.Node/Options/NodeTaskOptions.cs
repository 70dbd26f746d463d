// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>Options for how a node runs tasks. Not thread-safe.</summary>
public sealed class NodeTaskOptions
{
    /// <summary>
    /// Gets or sets whether clients can run commands in this node's tasks, for example with <c>swarmctl task exec</c>. Setting it to false
    /// also blocks their access to service tasks' files and ports. Runs and sandboxes are unaffected.
    /// </summary>
    /// <value>The default is true.</value>
    public bool AllowExec { get; set; } = true;

    /// <summary>
    /// Gets or sets whether tasks are stopped when the node stops. If false, tasks that can outlive the node, such as processes, keep
    /// running and are reattached on the next start. The managers wait one minute for the node to return before replacing them. Use
    /// <see cref="SwarmNode.StopsTasksOnShutdown"/> to change this at run time.
    /// </summary>
    /// <value>The default is true.</value>
    public bool StopOnShutdown { get; set; } = true;

    /// <summary>
    /// Gets or sets whether runs, sandboxes, tasks that stay with a local volume and tasks that never restart keep running despite
    /// <see cref="StopOnShutdown"/>, so that they survive an application restart. In-process work always stops, as do all tasks on a node
    /// that is ephemeral or leaves its cluster.
    /// </summary>
    /// <value>The default is true. If false, workspaces are suspended, and other sandboxes and runs are removed.</value>
    /// <remarks>A container enforces its timeout while the node is away. An overdue process is killed when the node returns.</remarks>
    public bool KeepIrreplaceable { get; set; } = true;

    internal NodeTaskOptions Copy() => (NodeTaskOptions)MemberwiseClone();
}
