// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Restores application-declared services, which a new cluster has already created under different IDs. Has no side effects.
/// </summary>
internal static class DeclaredServices
{
    public static bool IsDeclared(Service service) => GetDeclaration(service) is not null;

    /// <summary>Finds this cluster's counterpart of a declared service in the backup.</summary>
    public static Service? FindSuccessor(IStoreReader state, IStoreObject restored) =>
        restored is Service service
        && IsDeclared(service)
        && state.GetByName<Service>(restored.Name) is { } stored
        && stored.Id != service.Id
        && IsDeclared(stored)
            ? stored
            : null;

    /// <summary>Carries operator changes, such as the replica count, over to a successor with the same declaration.</summary>
    public static RestoreMerge Merge(Service stored, Service restored, ServiceAdmission admission)
    {
        string name = stored.Spec.Annotations.Name;
        if (GetDeclaration(stored) != GetDeclaration(restored))
        {
            return new RestoreMerge(difference: $"the application declares service {name} with a different version or different settings");
        }

        // Keep the stored values. A different ForceUpdate would start a batch job run, and an older start time would let an older
        // application's declaration win.
        ServiceSpec spec = restored.Spec.Clone();
        spec.Task.ForceUpdate = stored.Spec.Task.ForceUpdate;
        spec.Annotations.Labels.Remove(ScaledReplicas.DeclarationStartLabel);
        if (stored.Spec.Annotations.Labels.TryGetValue(ScaledReplicas.DeclarationStartLabel, out string? start))
        {
            spec.Annotations.Labels.Add(ScaledReplicas.DeclarationStartLabel, start);
        }

        if (spec.Equals(stored.Spec))
        {
            return RestoreMerge.None;
        }

        return stored.PreviousSpec is null
            ? new RestoreMerge(tx => admission.Write(tx, new SpecRequest(SpecCause.Update, stored, spec)))
            : new RestoreMerge(difference: $"service {name} has been modified in this cluster");
    }

    private static string? GetDeclaration(Service service) =>
        service.Spec?.Annotations?.Labels.GetValueOrDefault(ScaledReplicas.DeclarationLabel);
}
