// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Runtime;

namespace Swarm.Agent.Networking;

/// <summary>Exposes the node's networks to the Docker plugin. Thread-safe.</summary>
internal interface IContainerHost
{
    /// <summary>The networks currently known to the node, ordered by ID. Treat them as read-only.</summary>
    IReadOnlyList<NodeNetwork> Networks { get; }

    /// <summary>The local tasks and attached containers that currently have addresses, ordered by ID. Treat them as read-only.</summary>
    IReadOnlyList<NetworkTask> Tasks { get; }

    /// <summary>Gets the names of the links in the host namespace.</summary>
    IReadOnlySet<string> GetLinks();

    /// <summary>Gets the connection to the current session's manager, waiting for a session if necessary.</summary>
    /// <returns>A call invoker that is valid until the session closes.</returns>
    Task<CallInvoker> GetManagerAsync(CancellationToken cancellationToken = default);

    /// <summary>Waits until the node has received a network and has a load balancer address on it.</summary>
    /// <param name="networkId">The cluster network ID.</param>
    /// <param name="taskId">
    /// If set, also waits for this task to appear on the network, after which the address is stable for the task's lifetime.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The network, which must not be modified.</returns>
    /// <exception cref="TaskControllerException">The managers did not send the network in time. This error is transient.</exception>
    Task<NodeNetwork> GetNetworkAsync(string networkId, string? taskId, CancellationToken cancellationToken = default);

    /// <summary>
    /// Creates a container's link in the host namespace. If the endpoint ID already exists, only its
    /// <see cref="ContainerEndpoint.Namespace"/> is updated.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait without removing the endpoint.</param>
    /// <returns>A task that completes when the link is ready for the engine to move into the container.</returns>
    /// <exception cref="TaskControllerException">
    /// The link could not be created, so the endpoint was not added. This error is transient.
    /// </exception>
    Task ConnectAsync(ContainerEndpoint endpoint, CancellationToken cancellationToken = default);

    /// <summary>Changes an endpoint. Does nothing if it does not exist, because its container may have just exited.</summary>
    /// <param name="endpointId">The endpoint ID.</param>
    /// <param name="change">Returns the changed endpoint. Must not block.</param>
    /// <param name="cancellationToken">Cancels the wait, but not the change.</param>
    /// <returns>A task that completes when the change has been applied.</returns>
    Task UpdateAsync(string endpointId, Func<ContainerEndpoint, ContainerEndpoint> change, CancellationToken cancellationToken = default);

    /// <summary>Removes a container's link. Does nothing if the endpoint does not exist.</summary>
    /// <param name="endpointId">The endpoint ID.</param>
    /// <param name="cancellationToken">Cancels the wait, but not the removal.</param>
    /// <returns>A task that completes when the link has been removed.</returns>
    Task DisconnectAsync(string endpointId, CancellationToken cancellationToken = default);
}
