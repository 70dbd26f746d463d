// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime;

/// <summary>
/// Runs a node's tasks for a single runtime. If a node has several executors, each task goes to the first one that can run it.
/// </summary>
/// <remarks>
/// Implementations must be thread-safe and should not block. Blocking delays other tasks, though not the node's heartbeats. Asynchronous
/// calls resume on the caller's synchronization context, such as a mailbox or a simulator's loop.
/// </remarks>
public interface IExecutor
{
    /// <summary>
    /// Gets the runtime name, such as <c>process</c>, <c>inproc</c> or <c>docker</c>, which must be lowercase and unique within a node. The
    /// node advertises it as a plugin of type <see cref="RuntimePlugins.PluginType"/>, and generic tasks specify it as their kind.
    /// </summary>
    string RuntimeName { get; }

    /// <summary>Gets the local image store used by this executor's tasks.</summary>
    /// <value>The image store, or null (the default) if the executor does not use images.</value>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    INodeImages? Images => null;

    /// <summary>Gets the volumes and images that snapshots are taken of, or null (the default) if the executor has none.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    INodeData? Data => null;

    /// <summary>
    /// Supplies the node's networking, if it has any, before the agent calls any other method. Executors that need it only for individual
    /// tasks can ignore this call and get the same object from <see cref="ITaskDependencies.Networks"/>.
    /// </summary>
    /// <param name="networks">The node's networks.</param>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    void UseNetworks(ITaskNetworks networks) { }

    /// <summary>
    /// Describes the plugin, platform and resources that this executor contributes to the node. Leave unknown fields unset; the agent
    /// merges the descriptions from all executors.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A new description object.</returns>
    /// <remarks>
    /// If this throws, the agent retries every second and tasks wait. If waiting cannot help, throw a <c>SwarmException</c> with the code
    /// <c>FailedPrecondition</c> and a message that says what to change. Callers that are waiting for a task then fail with that message.
    /// </remarks>
    Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Applies the cluster's settings for this node. Called at agent startup with only the node ID and host name, then at the start of each
    /// session and whenever the node changes.
    /// </summary>
    /// <param name="node">The node as reported by the managers. Do not modify it.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task that completes when the change is applied.</returns>
    Task ConfigureAsync(Node node, CancellationToken cancellationToken = default);

    /// <summary>Determines whether a task targets this executor's runtime. Does not validate the task.</summary>
    /// <param name="task">The task. Do not modify it.</param>
    /// <returns>True if <see cref="CreateController"/> accepts the task.</returns>
    bool CanRun(ClusterTask task);

    /// <summary>
    /// Creates a controller for a task, without side effects. If the workload is already running, for example after an agent crash, the
    /// controller adopts it on first use and never starts it a second time.
    /// </summary>
    /// <param name="task">The task, with its last known status. Do not modify it. A task in a terminal state must not be run again.</param>
    /// <param name="dependencies">The secrets and configs assigned to this node.</param>
    /// <returns>The controller, which the caller must dispose.</returns>
    /// <exception cref="Swarm.Core.SwarmException">InvalidArgument: <see cref="CanRun"/> is false for the task.</exception>
    ITaskController CreateController(ClusterTask task, ITaskDependencies dependencies);

    /// <summary>Sets the keys used to encrypt the node's network traffic. Executors without networking ignore them.</summary>
    /// <param name="keys">All valid keys, newest first. Never log them.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task that completes when the keys are in use.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    Task SetNetworkBootstrapKeysAsync(IReadOnlyList<EncryptionKey> keys, CancellationToken cancellationToken = default) =>
        Task.CompletedTask;

    /// <summary>
    /// Stops and removes workloads that are no longer assigned to this node. Because the local task list may be stale or lost, the agent
    /// calls this only after receiving its assignments from a manager, and unknown workloads keep running until then. Tasks on the local
    /// list may already have controllers; all other controllers are created after this call completes. Also called with no IDs when the
    /// node leaves its cluster.
    /// </summary>
    /// <remarks>
    /// If the call throws, the agent retries it with an updated list after 1 second, doubling up to 1 minute. Tasks can start in between.
    /// </remarks>
    /// <param name="knownTaskIds">The IDs of the node's tasks, whose workloads must be kept.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task that completes when all other workloads have stopped.</returns>
    Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default);
}
