// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Ext;

namespace Swarm.Core.Internal;

/// <summary>
/// A node component that routes clients to tasks, such as the network load balancer or a gateway. The agent sums and reports the counts
/// from all implementations registered with the host, plus the node's networking if it implements this interface.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ITrafficSource
{
    /// <summary>Registers a callback to invoke when a client starts waiting, replacing any previous callback.</summary>
    /// <param name="onClientWaiting">
    /// Triggers an immediate measurement and report. It does not block and can be called frequently from any thread.
    /// </param>
    void WatchClients(Action onClientWaiting);

    /// <summary>
    /// Applies the services' settings and then counts their clients. The order matters: managers stop a closed service (one whose new
    /// clients must wait) once every node reports zero clients, so counting first could let a client through uncounted. Called whenever the
    /// list changes, every few seconds while it is not empty, and when a client is waiting. Calls never overlap. While no manager is
    /// reachable, calls pause and the last list stays in effect.
    /// </summary>
    /// <param name="services">All services that have <see cref="ScaledService.CountsConnections"/> set. Do not modify them.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>
    /// Client counts keyed by service ID. An omitted service counts as having no clients, so throw if the counts are unknown.
    /// </returns>
    /// <exception cref="UncountedClientsException">
    /// The counts are unavailable, but the source knows which services have waiting clients.
    /// </exception>
    Task<IReadOnlyDictionary<string, ServiceTraffic>> MeasureTrafficAsync(
        IReadOnlyList<ScaledService> services,
        CancellationToken cancellationToken
    );
}
