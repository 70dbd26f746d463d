// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager.ControlApi;

/// <summary>Checks that a service does not publish a port on all nodes that the cluster itself uses there.</summary>
internal static class ClusterPorts
{
    /// <summary>Rejects a spec with such a port.</summary>
    /// <param name="state">The store.</param>
    /// <param name="managers">The managers of the cluster.</param>
    /// <param name="spec">The spec.</param>
    /// <param name="stored">
    /// The current spec of the service. Null for a new service. The service can keep its ports. Otherwise a new manager or a new Docker
    /// Engine would prevent all changes of this service.
    /// </param>
    public static void Check(IStoreReader state, IReadOnlyList<ManagerMember> managers, ServiceSpec spec, ServiceSpec? stored)
    {
        // A label contains the address. So a port can be equal to a stored port, but have another address.
        IEnumerable<PortConfig> existing = stored?.Endpoint?.Ports.Where(p => IsOnAllAddresses(stored, p)) ?? [];
        foreach (PortConfig port in (spec.Endpoint?.Ports ?? []).Except(existing))
        {
            if (port.PublishMode != PortConfig.Types.PublishMode.Ingress || !IsOnAllAddresses(spec, port))
            {
                continue;
            }

            ControlRules.PortManager.Require(
                port.Protocol != PortConfig.Types.Protocol.Tcp
                    || !managers.Any(m => m.Addr.EndsWith($":{port.PublishedPort}", StringComparison.Ordinal)),
                port.PublishedPort);
            ControlRules.PortGossip.Require(
                port.PublishedPort != DockerWorkers.GossipPort
                    || port.Protocol == PortConfig.Types.Protocol.Sctp
                    || !state.All<Node>().Any(static n => DockerWorkers.IsDockerEngine(n) || DockerWorkers.HasGossip(n)),
                port.PublishedPort);
        }
    }

    private static bool IsOnAllAddresses(ServiceSpec spec, PortConfig port) =>
        PublishOptions.Get(spec.Annotations, port).HostAddress is null;
}
