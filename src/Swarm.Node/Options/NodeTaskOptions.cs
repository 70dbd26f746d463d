// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>How a node runs its tasks. Not thread-safe.</summary>
public sealed class NodeTaskOptions
{
    /// <summary>
    /// Gets or sets whether clients can start programs in the tasks of this node, for example with <c>swarmctl task exec</c>. If false,
    /// they also cannot reach the files and ports of service tasks. Runs and sandboxes keep their commands, files and connections.
    /// </summary>
    /// <value>Default: true.</value>
    public bool AllowExec { get; set; } = true;

    /// <summary>
    /// Gets or sets whether tasks are stopped when the node stops. If false, tasks that can run without the node continue, for example
    /// processes. The node finds them again at its next start. The managers wait one minute for it before they replace the tasks.
    /// <see cref="SwarmNode.StopsTasksOnShutdown"/> changes this after the start.
    /// </summary>
    /// <value>Default: true.</value>
    public bool StopOnShutdown { get; set; } = true;

    /// <summary>
    /// Gets or sets whether runs, sandboxes and tasks that never restart keep running despite <see cref="StopOnShutdown"/>, so that they
    /// survive an application restart. In-process work always stops, as do all tasks on a node that is ephemeral or leaves its cluster.
    /// </summary>
    /// <value>Default: true. If false, runs and sandboxes are removed along with their results.</value>
    public bool KeepIrreplaceable { get; set; } = true;

    internal NodeTaskOptions Copy() => (NodeTaskOptions)MemberwiseClone();
}
