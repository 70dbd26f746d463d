// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Orchestration;

/// <summary>Finds out which service publishes a port. Thread-safe.</summary>
internal static class PortUsers
{
    /// <summary>Finds a service that prevents another service from publishing a port.</summary>
    /// <remarks>
    /// Only one service can publish a port on all nodes. Several services can publish the same port in host mode, because the scheduler
    /// places their tasks on different nodes. TCP, UDP and SCTP have separate ports.
    /// </remarks>
    /// <param name="state">The state of the cluster.</param>
    /// <param name="port">The port to publish. A published port of 0 has no conflicts.</param>
    /// <param name="serviceId">The id of the service that publishes the port. Empty for a new service.</param>
    /// <returns>The other service. Null if the port is free.</returns>
    public static Service? FindUser(IStoreReader state, PortConfig port, string serviceId)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(port);
        ArgumentNullException.ThrowIfNull(serviceId);
        return port.PublishedPort == 0
            ? null
            : state.ServicesByPublishedPort(port.PublishedPort).FirstOrDefault(s => s.Id != serviceId && Publishes(s, port));
    }

    private static bool Publishes(Service service, PortConfig port) =>
        (service.Spec?.Endpoint?.Ports ?? []).Concat(service.Endpoint?.Ports ?? []).Any(port.ConflictsWith);
}
