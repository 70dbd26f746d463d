// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Ensures that a change of a service does not take a host name and path from another service. Thread-safe.</summary>
internal static class GatewayAddresses
{
    /// <summary>Finds a host name with its path that a new spec adds, and the service that already has it. Null if there is none.</summary>
    public static (string Address, string Service)? FindTaken(IStoreReader state, SpecRequest change)
    {
        HashSet<string> added = new(GetAddresses(change.Spec), StringComparer.OrdinalIgnoreCase);
        added.ExceptWith(GetAddresses(change.StoredSpec));
        if (added.Count == 0)
        {
            return null;
        }

        foreach (PublishedService other in LabelReader.ReadAll(state.All<Service>().Where(s => s.Id != change.Service.Id)))
        {
            if (GetAddresses(other).FirstOrDefault(added.Contains) is { } taken)
            {
                return (taken, other.Name);
            }
        }

        return null;
    }

    /// <summary>Gets a copy of a spec with the labels for gateways that a service has now.</summary>
    public static ServiceSpec KeepLabels(ServiceSpec spec, Service stored) =>
        spec.WithAnnotations(
            spec.Annotations.WithLabels([
                .. spec.Annotations.Labels.Except(LabelReader.GetLabels(spec.Annotations)),
                .. LabelReader.GetLabels(stored.Spec?.Annotations),
            ])
        );

    private static IEnumerable<string> GetAddresses(ServiceSpec? spec) =>
        spec is null ? [] : LabelReader.ReadAll([new Service { Spec = spec }]).SelectMany(GetAddresses);

    private static IEnumerable<string> GetAddresses(PublishedService service) =>
        service.GetHosts().DefaultIfEmpty("*").Select(host => host + service.Path);
}
