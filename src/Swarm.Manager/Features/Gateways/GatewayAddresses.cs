// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Prevents a service from claiming a host name and path that another service already uses. Thread-safe.</summary>
internal static class GatewayAddresses
{
    /// <summary>
    /// Returns a newly added host name and path that is already taken, along with the service using it, or null if there is no conflict.
    /// </summary>
    public static (string Address, string Service)? FindTaken(IStoreReader state, SpecRequest change)
    {
        HashSet<string> added = new(GetAddresses(change.Spec), StringComparer.OrdinalIgnoreCase);
        added.ExceptWith(GetAddresses(change.StoredSpec));
        if (added.Count == 0)
        {
            return null;
        }

        foreach (PublishedService other in PublishedService.ReadAll(state.All<Service>().Where(s => s.Id != change.Service.Id)))
        {
            if (GetAddresses(other).FirstOrDefault(added.Contains) is { } taken)
            {
                return (taken, other.Name);
            }
        }

        return null;
    }

    /// <summary>Copies a spec, replacing its gateway labels with the service's current ones.</summary>
    public static ServiceSpec KeepLabels(ServiceSpec spec, Service stored) =>
        spec.WithAnnotations(
            spec.Annotations.WithLabels([
                .. spec.Annotations.Labels.Except(PublishedService.GetLabels(spec.Annotations)),
                .. PublishedService.GetLabels(stored.Spec?.Annotations),
            ])
        );

    private static IEnumerable<string> GetAddresses(ServiceSpec? spec) =>
        spec is null ? [] : PublishedService.ReadAll([new Service { Spec = spec }]).SelectMany(GetAddresses);

    private static IEnumerable<string> GetAddresses(PublishedService service) =>
        service.GetHosts().DefaultIfEmpty("*").Select(host => host + service.Path);
}
