// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Specs;

/// <summary>Validates specs of cluster volumes, without access to the store.</summary>
internal static class VolumeSpecValidator
{
    /// <summary>Rejects a spec that violates a rule.</summary>
    /// <param name="spec">The spec.</param>
    public static void Validate(VolumeSpec? spec)
    {
        SpecRules.SpecPresent.Require(spec is not null, "volume");
        CommonValidator.SpecSize(spec!, "volume");
        CommonValidator.SecretName(spec!.Annotations);
        SpecRules.VolumeDriver.Require(spec.Driver is { Name.Length: > 0 });
        SpecRules.VolumeAccess.Require(spec.AccessMode is not null);
        SpecRules.VolumeAccessType.Require(spec.AccessMode!.AccessTypeCase != VolumeAccessMode.AccessTypeOneofCase.None);
        CommonValidator.Known(spec.AccessMode.Scope, "volume scope");
        CommonValidator.Known(spec.AccessMode.Sharing, "volume sharing");
        CommonValidator.Known(spec.Availability, "volume availability");
        SpecRules.VolumeGroup.Require(spec.Group.Length == 0 || SwarmNames.IsSecretName(spec.Group), spec.Group);
        CapacityRange size = spec.CapacityRange ?? new CapacityRange();
        bool isRange = size.RequiredBytes >= 0 && (size.LimitBytes == 0 || size.LimitBytes >= size.RequiredBytes);
        SpecRules.VolumeCapacity.Require(isRange, size.RequiredBytes, size.LimitBytes);
        foreach (VolumeSecret secret in spec.Secrets)
        {
            SpecRules.SecretReference.Require(secret.Key.Length > 0, "secret", "no key provided");
            SpecRules.SecretReference.Require(secret.Secret.Length > 0, "secret", "no ID provided");
        }
    }
}
