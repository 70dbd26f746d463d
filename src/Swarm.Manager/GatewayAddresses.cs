// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Ensures that a change of a service does not take a host name and path from another service. Thread-safe.</summary>
internal static class GatewayAddresses
{
    /// <summary>Finds a host name with its path that a new spec adds, and the service that already has it. Null if there is none.</summary>
    public static (string Address, string Service)? FindTaken(IStoreReader state, ServiceSpec spec, Service? stored)
    {
        HashSet<string> added = new(
            LabelReader.ReadAll([new Service { Spec = spec }]).SelectMany(GetAddresses),
            StringComparer.OrdinalIgnoreCase
        );
        added.ExceptWith(LabelReader.ReadAll(stored is null ? [] : [stored]).SelectMany(GetAddresses));
        foreach (PublishedService other in LabelReader.ReadAll(added.Count == 0 ? [] : state.All<Service>()))
        {
            if (GetAddresses(other).FirstOrDefault(added.Contains) is { } taken)
            {
                return (taken, other.Name);
            }
        }

        return null;
    }

    /// <summary>Finds the host names with their paths that both a new service and an existing service have, and the names of both.</summary>
    public static IEnumerable<(string Address, string Added, string Existing)> FindShared(
        IEnumerable<Service> added,
        IEnumerable<Service> existing
    )
    {
        static IEnumerable<(string Address, string Name)> Read(IEnumerable<Service> services) =>
            LabelReader.ReadAll(services).SelectMany(GetAddresses, static (service, address) => (address, service.Name));

        return Read(added)
            .Join(
                Read(existing),
                static a => a.Address,
                static e => e.Address,
                static (a, e) => (a.Address, a.Name, e.Name),
                StringComparer.OrdinalIgnoreCase
            );
    }

    /// <summary>Gets a copy of a spec with the labels for gateways that a service has now.</summary>
    public static ServiceSpec KeepLabels(ServiceSpec spec, Service stored) =>
        spec.WithAnnotations(
            spec.Annotations.WithLabels([
                .. spec.Annotations.Labels.Except(LabelReader.GetLabels(spec.Annotations)),
                .. LabelReader.GetLabels(stored.Spec?.Annotations),
            ])
        );

    private static IEnumerable<string> GetAddresses(PublishedService service) =>
        service.GetHosts().DefaultIfEmpty("*").Select(host => host + service.Path);
}
