// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Runtime;
using ApiTask = Swarm.Api.Objects.Task;

namespace Swarm.Networking.Agent.Containers;

/// <summary>Connects containers to the networks of the node, with the help of their engine. Thread-safe.</summary>
internal interface IContainerPlugin : IAsyncDisposable
{
    /// <summary>
    /// Starts the plugin. Called once, before the node changes the kernel for the first time. Until then, the links of running containers
    /// stay as they are.
    /// </summary>
    /// <param name="host">The networks of the node.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>
    /// The endpoints that existed when the program stopped. Endpoints that are not in this list are removed from the kernel.
    /// </returns>
    Task<IReadOnlyList<ContainerEndpoint>> StartAsync(IContainerHost host, CancellationToken cancellationToken);

    /// <summary>Gets the networks that users can join with their own containers, for <see cref="ITaskNetworks.Attachable"/>.</summary>
    IAttachableNetworks Attachable { get; }

    /// <summary>Gets the drivers that the plugin adds to the description of the node. Empty if the plugin does not work.</summary>
    /// <returns>The drivers, without <c>overlay</c>, <c>host</c> and <c>bridge</c>: the node reports them itself.</returns>
    IReadOnlyList<PluginDescription> GetPlugins();

    /// <summary>
    /// Gets the networks that the container of a task must join, as <see cref="ITaskNetworks.GetContainerNetworksAsync"/>.
    /// </summary>
    /// <param name="task">The task. Do not change it.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The networks.</returns>
    Task<IReadOnlyList<ContainerNetwork>> GetNetworksAsync(ApiTask task, CancellationToken cancellationToken);

    /// <summary>Removes the endpoints of a task after its container has ended.</summary>
    /// <param name="taskId">The id of the task.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the endpoints are removed.</returns>
    Task ReleaseAsync(string taskId, CancellationToken cancellationToken);

    /// <summary>
    /// Notifies the plugin that networks or tasks of the node changed. Must return immediately, and must not throw. Calls do not overlap.
    /// </summary>
    void OnChanged();
}
