// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Checks that a service can publish its ports.</summary>
internal static class PortChecks
{
    /// <summary>
    /// Rejects ports that are used by another service or the overlay tunnels, or that need an ingress network when there is none.
    /// </summary>
    public static void CheckAvailable(IStoreReader state, SpecRequest change, SpecViolations violations)
    {
        ServiceSpec spec = change.Spec;
        violations.Require(
            ControlRules.PortIngressNetwork,
            !NetworkUsers.NeedsIngress(spec.Endpoint) || NetworkUsers.FindIngress(state) is not null
        );
        uint tunnels = ClusterNetworkRules.GetTunnelPort(state.GetByName<Cluster>(SwarmDefaults.ClusterName));
        foreach (PortConfig port in spec.Endpoint?.Ports ?? [])
        {
            violations.Require(
                ControlRules.PortDataPath,
                port.Protocol != PortConfig.Types.Protocol.Udp || port.PublishedPort != tunnels,
                tunnels
            );
            if (FindUser(state, port, change.Service.Id) is { } other)
            {
                violations.Add(
                    ControlRules.PortTaken,
                    port.PublishedPort,
                    other.Spec?.Annotations?.Name,
                    other.Id,
                    PublishesOnAllNodes(other, port) ? "an ingress" : "a host-published"
                );
            }
        }
    }

    /// <summary>Rejects ingress ports that are reserved by the managers or Docker Engines.</summary>
    /// <remarks>
    /// A service's existing ports are exempt. Otherwise, adding a manager or Docker Engine could block all updates to the service.
    /// </remarks>
    public static void CheckUnreserved(IStoreReader state, SpecRequest change, SpecViolations violations)
    {
        ServiceSpec spec = change.Spec;
        ServiceSpec? stored = change.StoredSpec;

        // The bind address is stored in a label, so a port can equal a stored port yet have a different address.
        IEnumerable<PortConfig> existing = stored?.Endpoint?.Ports.Where(p => IsOnAllAddresses(stored, p)) ?? [];
        foreach (PortConfig port in (spec.Endpoint?.Ports ?? []).Except(existing))
        {
            if (port.PublishMode != PortConfig.Types.PublishMode.Ingress || !IsOnAllAddresses(spec, port))
            {
                continue;
            }

            violations.Require(
                ControlRules.PortManager,
                port.Protocol != PortConfig.Types.Protocol.Tcp
                    || !change.Managers.Any(m => m.Addr.EndsWith($":{port.PublishedPort}", StringComparison.Ordinal)),
                port.PublishedPort
            );
            violations.Require(
                ControlRules.PortGossip,
                port.PublishedPort != DockerWorkers.GossipPort
                    || port.Protocol == PortConfig.Types.Protocol.Sctp
                    || !state.All<Node>().Any(static n => DockerWorkers.IsDockerEngine(n) || DockerWorkers.HasGossip(n)),
                port.PublishedPort
            );
        }
    }

    /// <summary>Finds another service that publishes a conflicting port.</summary>
    /// <remarks>
    /// Only one service can publish a given ingress port. Services can share a port in host mode, because the scheduler places their tasks
    /// on different nodes. TCP, UDP and SCTP ports are independent.
    /// </remarks>
    /// <param name="state">The cluster state.</param>
    /// <param name="port">The port to publish. A published port of 0 has no conflicts.</param>
    /// <param name="serviceId">The ID of the service publishing the port, or an empty string for a new service.</param>
    /// <returns>The conflicting service, or null if the port is free.</returns>
    public static Service? FindUser(IStoreReader state, PortConfig port, string serviceId) =>
        port.PublishedPort == 0
            ? null
            : state
                .ServicesByPublishedPort(port.PublishedPort)
                .FirstOrDefault(s => s.Id != serviceId && GetPorts(s).Any(port.ConflictsWith));

    private static IEnumerable<PortConfig> GetPorts(Service service) =>
        (service.Spec?.Endpoint?.Ports ?? []).Concat(service.Endpoint?.Ports ?? []);

    private static bool PublishesOnAllNodes(Service service, PortConfig port) =>
        GetPorts(service)
            .Any(p =>
                p.PublishedPort == port.PublishedPort
                && p.Protocol == port.Protocol
                && p.PublishMode == PortConfig.Types.PublishMode.Ingress
            );

    private static bool IsOnAllAddresses(ServiceSpec spec, PortConfig port) =>
        PublishOptions.Get(spec.Annotations, port).HostAddress is null;
}
