// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Runtime.Internal;

/// <summary>
/// Attaches a node's tasks to their networks. Executors get it from <see cref="ITaskDependencies.Networks"/>. The agent normally calls
/// <see cref="DrainAsync"/> and <see cref="ReleaseAsync"/>; an executor calls <see cref="DrainAsync"/> only before stopping a task on its
/// own initiative, such as an unhealthy container. Implementations are thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ITaskNetworks
{
    /// <summary>Gets the implementation for nodes without cluster networking.</summary>
    static ITaskNetworks None { get; } = new NoTaskNetworks();

    /// <summary>Gets the networks that standalone containers can join.</summary>
    /// <value>The networks, or null (the default) if standalone containers cannot join cluster networks.</value>
    IAttachableNetworks? Attachable => null;

    /// <summary>Creates a network namespace attached to all of a task's networks. Used by process executors.</summary>
    /// <remarks>Calls for the same task return the same namespace, even across agent restarts.</remarks>
    /// <param name="task">The task. Do not modify it.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>
    /// The namespace, or null if the task should use the host network because it joins nothing but <c>host</c> or <c>bridge</c> and
    /// publishes no ingress ports.
    /// </returns>
    /// <exception cref="TaskControllerException">
    /// Temporary: this node has not received one of the networks yet. Fatal: this node does not support task networking.
    /// </exception>
    Task<TaskNamespace?> CreateNamespaceAsync(ClusterTask task, CancellationToken cancellationToken = default);

    /// <summary>Gets the networks that a task's container must join. Used by container executors.</summary>
    /// <param name="task">The task. Do not modify it.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The networks in the order they must be joined, or an empty list if the task uses no cluster networks.</returns>
    /// <exception cref="TaskControllerException">The same errors as for <see cref="CreateNamespaceAsync"/>.</exception>
    Task<IReadOnlyList<ContainerNetwork>> GetContainerNetworksAsync(ClusterTask task, CancellationToken cancellationToken = default);

    /// <summary>
    /// Waits until all nodes stop routing new connections to a task. Call it before stopping the task. Existing connections stay open.
    /// </summary>
    /// <param name="task">The task. Do not modify it.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>
    /// A task that completes when draining finishes, after a timeout if a node is unresponsive, or immediately if there are no networks.
    /// </returns>
    Task DrainAsync(ClusterTask task, CancellationToken cancellationToken = default);

    /// <summary>Detaches a stopped task from its networks, if it has any.</summary>
    /// <param name="taskId">The task ID.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the networks are detached.</returns>
    Task ReleaseAsync(string taskId, CancellationToken cancellationToken = default);
}
