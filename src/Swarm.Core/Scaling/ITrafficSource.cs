// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Ext;

namespace Swarm.Core.Internal;

/// <summary>
/// A part of a node that sends clients to tasks: the balancer of the networks, or a gateway. The agent adds the numbers of all sources, and
/// reports them. It uses the networks of the node if they implement this interface, and all implementations in the host's services.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ITrafficSource
{
    /// <summary>Sets what the source calls when a client begins to wait. The last call replaces earlier calls.</summary>
    /// <param name="onClientWaiting">Causes a measurement and a report at once. Returns immediately. Any thread can call it, also often.</param>
    void WatchClients(Action onClientWaiting);

    /// <summary>
    /// Applies the settings of the services, and then counts their clients. Keep this order: the managers stop a closed service (one whose
    /// new clients must wait) when all nodes report no clients. If a source counted first, a client could reach a task after the count.
    /// Called after each change of the list, every few seconds while it is not empty, and when a client waits. Calls do not overlap.
    /// Without a manager there are no calls, and the last list stays valid.
    /// </summary>
    /// <param name="services">All services with <see cref="ScaledService.CountsConnections"/>. Do not change them.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The clients by service id. A missing service has no clients here. Throw an exception if the numbers are not known.</returns>
    /// <exception cref="UncountedClientsException">The numbers are not known, but the source knows which clients wait.</exception>
    Task<IReadOnlyDictionary<string, ServiceTraffic>> MeasureTrafficAsync(
        IReadOnlyList<ScaledService> services,
        CancellationToken cancellationToken
    );
}
