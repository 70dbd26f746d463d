// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Runtime.Internal;

/// <summary>
/// The networks that standalone containers can join, for example with <c>docker run --network NAME</c>. The container executor creates them
/// in its engine even if the node has no tasks. Implementations are thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IAttachableNetworks
{
    /// <summary>
    /// Raised on any thread when <see cref="Networks"/> changes or a standalone container joins a network. Handlers must not block or
    /// throw.
    /// </summary>
    event EventHandler? Changed;

    /// <summary>
    /// Gets the name of the driver that the engine uses for cluster networks. The name is unique to each node on a machine and survives a
    /// node ID change, such as on joining another cluster, so it identifies the engine objects that this node owns.
    /// </summary>
    /// <value>The driver name, or an empty string (the default) if the node has no driver.</value>
    string Driver => "";

    /// <summary>Gets the networks, ordered by ID and without addresses.</summary>
    /// <value>The networks, or null if they are not known yet, in which case the engine's existing networks must be kept.</value>
    IReadOnlyList<ContainerNetwork>? Networks { get; }

    /// <summary>Gets the IDs of all connected engine endpoints, including task endpoints.</summary>
    IReadOnlyCollection<string> Endpoints { get; }

    /// <summary>
    /// Gets the IDs of endpoints whose network interface is on the host rather than in a container. This is briefly normal while a
    /// container starts or stops. If it persists, the container has lost its interface, for example through deletion, and the executor
    /// reconnects it.
    /// </summary>
    /// <value>Empty by default.</value>
    IReadOnlyCollection<string> Disconnected => [];

    /// <summary>
    /// Gets a map from engine endpoint ID to the ID of the task that holds a standalone container's address. Only the engine knows which
    /// container owns an endpoint, so the executor looks it up and reports it in the task status.
    /// </summary>
    IReadOnlyDictionary<string, string> Attachments { get; }

    /// <summary>
    /// Sets the names that only one standalone container can resolve, as with <c>docker run --link</c>. Call it even if there are none,
    /// because the container's lookups of unknown names are delayed until then. The default does nothing.
    /// </summary>
    /// <param name="endpointId">The container's endpoint ID. An unknown ID is ignored.</param>
    /// <param name="aliases">A map from each alias to a name on the endpoint's network. Must not be modified afterward.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the container can resolve the aliases.</returns>
    Task SetDnsAliasesAsync(
        string endpointId,
        IReadOnlyDictionary<string, string> aliases,
        CancellationToken cancellationToken = default
    ) => Task.CompletedTask;

    /// <summary>
    /// Disconnects endpoints that no longer exist in the engine. Removal notifications are missed if the engine is killed or this process
    /// is not running.
    /// </summary>
    /// <param name="endpointIds">The endpoint IDs. Unknown IDs are ignored.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the endpoints are disconnected.</returns>
    Task RemoveEndpointsAsync(IReadOnlyCollection<string> endpointIds, CancellationToken cancellationToken = default);
}
