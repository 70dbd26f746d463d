// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Runtime.Internal;

/// <summary>
/// Connects the tasks of a node to their networks. Executors get it from <see cref="ITaskDependencies.Networks"/>. The agent calls
/// <see cref="DrainAsync"/> and <see cref="ReleaseAsync"/> itself. An executor calls <see cref="DrainAsync"/> only before it stops a task
/// that it was not requested to stop, for example an unhealthy container. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ITaskNetworks
{
    /// <summary>Gets the networks that users can join with their own containers.</summary>
    /// <value>Default: null. Then users cannot join networks of the cluster.</value>
    IAttachableNetworks? Attachable => null;

    /// <summary>Creates a network namespace that is connected to all networks of a task. Executors of processes use it.</summary>
    /// <remarks>Each call for the same task returns the same namespace, also after a restart of the agent.</remarks>
    /// <param name="task">The task. Do not change it.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>
    /// The namespace. Null if the task must run in the network of its node: it joins no network except <c>host</c> or <c>bridge</c>, and
    /// publishes no port on all nodes.
    /// </returns>
    /// <exception cref="TaskControllerException">Temporary error: this node does not know a network yet. Fatal error: this node cannot
    /// connect tasks to networks.</exception>
    Task<TaskNamespace?> CreateNamespaceAsync(ClusterTask task, CancellationToken cancellationToken = default);

    /// <summary>Gets the networks that the container of a task must join. Executors of containers use it.</summary>
    /// <param name="task">The task. Do not change it.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The networks, in the order in which the container must join them. Empty if the task uses no network of the cluster.</returns>
    /// <exception cref="TaskControllerException">The same errors as for <see cref="CreateNamespaceAsync"/>.</exception>
    Task<IReadOnlyList<ContainerNetwork>> GetContainerNetworksAsync(ClusterTask task, CancellationToken cancellationToken = default);

    /// <summary>
    /// Waits until no node sends new connections to a task. Call this method before the task is stopped. Open connections continue.
    /// </summary>
    /// <param name="task">The task. Do not change it.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>Completes immediately if the task has no networks. Completes after a timeout if a node does not respond.</returns>
    Task DrainAsync(ClusterTask task, CancellationToken cancellationToken = default);

    /// <summary>Removes the connections of a task after its work has ended. Does nothing if the task has none.</summary>
    /// <param name="taskId">The id of the task.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the connections are removed.</returns>
    Task ReleaseAsync(string taskId, CancellationToken cancellationToken = default);
}
