// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Runtime;

namespace Swarm.Agent.Networking;

/// <summary>The networks of the node, for the part that connects containers. Thread-safe.</summary>
internal interface IContainerHost
{
    /// <summary>The networks that the node knows now, ordered by id. Do not change them.</summary>
    IReadOnlyList<NodeNetwork> Networks { get; }

    /// <summary>The tasks and attached containers of this node that have addresses now, ordered by id. Do not change them.</summary>
    IReadOnlyList<NetworkTask> Tasks { get; }

    /// <summary>Gets the names of the links in the namespace of the host.</summary>
    IReadOnlySet<string> GetLinks();

    /// <summary>Gets the connection to the manager of the current session. Waits for the next session if there is none.</summary>
    /// <returns>Calls the manager. Calls fail after the session has ended.</returns>
    Task<CallInvoker> GetManagerAsync(CancellationToken cancellationToken = default);

    /// <summary>Waits until the node knows a network and has an address for its balancer there.</summary>
    /// <param name="networkId">The id of the network object.</param>
    /// <param name="taskId">If set, also waits until the network has this task. The address then stays the same until the task ends.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>The network. Do not change it.</returns>
    /// <exception cref="TaskControllerException">Temporary error: the managers did not send the network in time.</exception>
    Task<NodeNetwork> GetNetworkAsync(string networkId, string? taskId, CancellationToken cancellationToken = default);

    /// <summary>
    /// Creates the link for a container, in the namespace of the host. If there is already an endpoint with the same id, only its
    /// <see cref="ContainerEndpoint.Namespace"/> changes.
    /// </summary>
    /// <param name="cancellationToken">Ends the wait. The endpoint then still exists.</param>
    /// <returns>Completes when the link exists. The engine can then move it into the container.</returns>
    /// <exception cref="TaskControllerException">Temporary error: the link could not be created. The endpoint then does not exist.</exception>
    Task ConnectAsync(ContainerEndpoint endpoint, CancellationToken cancellationToken = default);

    /// <summary>Removes the link of a container. Does nothing if the endpoint does not exist.</summary>
    /// <param name="endpointId">The id of the endpoint.</param>
    /// <param name="cancellationToken">Ends the wait. The link is still removed.</param>
    /// <returns>Completes when the link is removed.</returns>
    Task DisconnectAsync(string endpointId, CancellationToken cancellationToken = default);
}
