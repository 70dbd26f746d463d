// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime;

/// <summary>
/// Runs tasks of one runtime on a node. A node can have several executors. Each task uses the first executor that can run it.
/// </summary>
/// <remarks>
/// Implementations must be thread-safe and should not block the caller. A blocked call delays other tasks, but not the heartbeats of the
/// node. Asynchronous calls continue in the caller's synchronization context, for example in a mailbox or a simulator's loop.
/// </remarks>
public interface IExecutor
{
    /// <summary>
    /// The name of the runtime, for example <c>process</c>, <c>inproc</c> or <c>docker</c>. Must be lower case and unique on a node. The
    /// node lists this name as a plugin of type <see cref="RuntimePlugins.PluginType"/>. Generic tasks use it as their kind.
    /// </summary>
    string RuntimeName { get; }

    /// <summary>Gets the images of the node that the tasks of this executor use.</summary>
    /// <value>Default: null. Then the tasks of this executor need no images.</value>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    INodeImages? Images => null;

    /// <summary>
    /// Gives the executor the networks of the node. The agent calls this method before all others, if the node has networks. Executors that
    /// need networks only for tasks can ignore it, because <see cref="ITaskDependencies.Networks"/> contains the same object.
    /// </summary>
    /// <param name="networks">The networks of the node.</param>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    void UseNetworks(ITaskNetworks networks) { }

    /// <summary>
    /// Describes what this executor adds to the node: its plugin, and what it knows about platform and resources. Unknown fields stay
    /// unset. The agent merges the descriptions of all executors.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A new description object.</returns>
    Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Applies the cluster's settings for this node. First called at the start of the agent, with only the id and the host name of the node.
    /// Then called at the start of each session and after each change of the node.
    /// </summary>
    /// <param name="node">The node object from the managers. Do not change it.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task that completes when the change is applied.</returns>
    Task ConfigureAsync(Node node, CancellationToken cancellationToken = default);

    /// <summary>Checks whether the task requests the runtime of this executor. Does not validate the task.</summary>
    /// <param name="task">The task. Do not change it.</param>
    /// <returns>True if <see cref="CreateController"/> accepts the task.</returns>
    bool CanRun(ClusterTask task);

    /// <summary>
    /// Creates the controller of one task, without side effects. The work of this task may still run, for example after a crash of the
    /// agent. In this case, the first call of the controller finds the work and continues it. The work is never started twice.
    /// </summary>
    /// <param name="task">The task with its last status. Do not change it. The work of an ended task must not run again.</param>
    /// <param name="dependencies">The secrets and configs assigned to this node.</param>
    /// <returns>The controller. The caller disposes it.</returns>
    /// <exception cref="Swarm.Core.SwarmException">InvalidArgument: <see cref="CanRun"/> is false for the task.</exception>
    ITaskController CreateController(ClusterTask task, ITaskDependencies dependencies);

    /// <summary>Sets the keys that encrypt the network traffic of the node. Executors without networks ignore them.</summary>
    /// <param name="keys">All valid keys, newest first. Never log them.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task that completes when the keys are in use.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    Task SetNetworkBootstrapKeysAsync(IReadOnlyList<EncryptionKey> keys, CancellationToken cancellationToken = default) =>
        Task.CompletedTask;

    /// <summary>
    /// Stops and removes the work of tasks that the node no longer has. The agent calls this method after a manager has sent the tasks
    /// of the node. Until then, the work of unknown tasks continues, because the list on the disk of the node can be lost or old. During
    /// the call, tasks from this list can already have controllers. The agent creates all other controllers of this executor after the call
    /// has ended. The node also calls this method without ids when it has left its cluster.
    /// </summary>
    /// <remarks>
    /// If the call throws, the agent retries it with an updated list after 1 second, doubling up to 1 minute. Tasks can start in between.
    /// </remarks>
    /// <param name="knownTaskIds">The ids of all tasks that the node has. Their work is kept.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task that completes when no work of other tasks runs.</returns>
    Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default);
}
