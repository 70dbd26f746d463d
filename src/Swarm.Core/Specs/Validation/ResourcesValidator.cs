// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Specs;

/// <summary>Validates the resource limits and reservations of tasks.</summary>
internal static class ResourcesValidator
{
    private const long MinNanoCpus = 1_000_000;

    private const long MinMemoryBytes = 4 * 1024 * 1024;

    private const double NanosPerCpu = 1e9;

    /// <summary>Rejects limits and reservations that violate a rule.</summary>
    /// <param name="requirements">The limits and reservations, or null.</param>
    public static void Validate(ResourceRequirements? requirements)
    {
        Amounts(requirements?.Limits);
        Amounts(requirements?.Reservations);
    }

    private static void Amounts(Resources? resources)
    {
        if (resources is null)
        {
            return;
        }

        SpecRules.CpuFloor.Require(
            resources.NanoCpus == 0 || resources.NanoCpus >= MinNanoCpus, resources.NanoCpus / NanosPerCpu);
        SpecRules.MemoryFloor.Require(
            resources.MemoryBytes == 0 || resources.MemoryBytes >= MinMemoryBytes, resources.MemoryBytes);
        foreach (GenericResource resource in resources.Generic)
        {
            DiscreteGenericResource? count = resource.DiscreteResourceSpec;
            SpecRules.GenericResource.Require(
                count is { Kind.Length: > 0, Value: >= 1 }, count?.Kind ?? resource.NamedResourceSpec?.Kind ?? "(none)");
        }
    }
}
