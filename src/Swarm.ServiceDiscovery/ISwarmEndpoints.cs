// SPDX-License-Identifier: Apache-2.0
namespace Swarm.ServiceDiscovery;

/// <summary>
/// Discovers a cluster's services and their endpoints. Implemented by <see cref="SwarmEndpoints"/>. Implementations are thread-safe.
/// </summary>
public interface ISwarmEndpoints
{
    /// <summary>
    /// Resolves a service's endpoints. The first call may wait for the cluster state to load. Later calls return immediately from the
    /// cached state, even if no manager is reachable.
    /// </summary>
    /// <param name="query">The service and its port.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The current endpoints, or an empty list if the service does not exist or has no available tasks.</returns>
    ValueTask<SwarmEndpointList> FindAsync(EndpointQuery query, CancellationToken cancellationToken = default);

    /// <summary>Lists all services, for example to select them by label.</summary>
    /// <param name="cancellationToken">Cancels the wait for the cluster state.</param>
    /// <returns>The current services.</returns>
    ValueTask<SwarmServiceList> ListServicesAsync(CancellationToken cancellationToken = default);
}
