// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Runtime.Internal;

/// <summary>
/// The networks that users can join with their own containers, for example with <c>docker run --network NAME</c>. The executor of containers
/// creates these networks in its engine, also while the node has no tasks. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IAttachableNetworks
{
    /// <summary>
    /// Raised when <see cref="Networks"/> has changed, and when a user's container joins a network. Can be raised on any thread. Handlers
    /// must return immediately and must not throw.
    /// </summary>
    event EventHandler? Changed;

    /// <summary>
    /// Gets the name of the driver with which the engine connects containers to the networks of the cluster. Each node on a machine has its
    /// own, and keeps it if it gets another id, for example in another cluster. So everything in the engine with this driver belongs to the
    /// node.
    /// </summary>
    /// <value>Default: empty, which means that the node has no such driver.</value>
    string Driver => "";

    /// <summary>Gets the networks, ordered by id. They contain no addresses.</summary>
    /// <value>Null while the node does not know its networks yet. Then the engine must keep its networks.</value>
    IReadOnlyList<ContainerNetwork>? Networks { get; }

    /// <summary>Gets the ids of the engine's endpoints that are connected now, with those of tasks.</summary>
    IReadOnlyCollection<string> Endpoints { get; }

    /// <summary>
    /// Gets the ids of those endpoints whose links are on the machine and not in a container. This is normal for a moment while a container
    /// starts or stops. Otherwise the container has lost its link, for example because somebody deleted it. Then the executor connects the
    /// container again.
    /// </summary>
    /// <value>Default: none.</value>
    IReadOnlyCollection<string> Disconnected => [];

    /// <summary>
    /// Gets the ids of the tasks that hold the addresses of users' containers, by the id of the engine's endpoint. Only the engine knows
    /// the container of an endpoint. So the executor finds the container and reports it in the status of the task.
    /// </summary>
    IReadOnlyDictionary<string, string> Attachments { get; }

    /// <summary>
    /// Disconnects endpoints that the engine no longer has. The engine does not report them if it was killed, or while this program did not
    /// run.
    /// </summary>
    /// <param name="endpointIds">The ids of the endpoints. Unknown ids are ignored.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the endpoints are disconnected.</returns>
    Task RemoveEndpointsAsync(IReadOnlyCollection<string> endpointIds, CancellationToken cancellationToken = default);
}
