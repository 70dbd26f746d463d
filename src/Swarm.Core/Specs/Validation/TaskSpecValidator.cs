// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Validates task specs without accessing the store.</summary>
internal static class TaskSpecValidator
{
    private const long MinNanoCpus = 1_000_000;

    private const long MinMemoryBytes = 4 * 1024 * 1024;

    private const double NanosPerCpu = 1e9;

    /// <summary>Rejects a spec that violates a rule.</summary>
    /// <param name="spec">A service's task spec.</param>
    /// <param name="acceptNames">Whether secrets and configs may be referenced by name alone.</param>
    /// <exception cref="Swarm.Core.SwarmException">The spec violates a rule. The message describes the rule.</exception>
    public static void Validate(TaskSpec? spec, bool acceptNames)
    {
        SpecRules.SpecPresent.Require(spec is not null, "task");
        Amounts(spec!.Resources?.Limits);
        Amounts(spec.Resources?.Reservations);
        Restart(spec.Restart);
        foreach (string expression in spec.Placement?.Constraints ?? [])
        {
            SpecRules.Constraint.Require(PlacementConstraint.TryParse(expression, out _, out string? error), error, expression);
        }

        foreach (ResourceReference reference in spec.ResourceReferences)
        {
            SpecRules.ResourceReference.Require(
                reference.ResourceId.Length > 0
                    && reference.ResourceType is ResourceType.Secret or ResourceType.Config or ResourceType.Volume
            );
        }

        switch (spec.RuntimeCase)
        {
            case TaskSpec.RuntimeOneofCase.Container:
                ContainerSpecValidator.Validate(spec.Container, acceptNames);
                break;
            case TaskSpec.RuntimeOneofCase.Generic:
                GenericRuntimeValidator.Validate(spec.Generic);
                break;
            case TaskSpec.RuntimeOneofCase.None:
                throw SpecRules.RuntimePresent.Rejection();
            default:
                throw SpecRules.RuntimeKnown.Rejection();
        }
    }

    private static void Restart(RestartPolicy? policy)
    {
        if (policy is null)
        {
            return;
        }

        CommonValidator.Known(policy.Condition, "restart-condition");
        SpecRules.RestartDelay.Require(CommonValidator.ToTimeSpan(policy.Delay, "restart-delay") is not { Ticks: < 0 });
        SpecRules.RestartWindow.Require(CommonValidator.ToTimeSpan(policy.Window, "restart-window") is not { Ticks: < 0 });
    }

    private static void Amounts(Resources? resources)
    {
        if (resources is null)
        {
            return;
        }

        SpecRules.CpuFloor.Require(resources.NanoCpus == 0 || resources.NanoCpus >= MinNanoCpus, resources.NanoCpus / NanosPerCpu);
        SpecRules.MemoryFloor.Require(resources.MemoryBytes == 0 || resources.MemoryBytes >= MinMemoryBytes, resources.MemoryBytes);
        foreach (GenericResource resource in resources.Generic)
        {
            DiscreteGenericResource? count = resource.DiscreteResourceSpec;
            SpecRules.GenericResource.Require(
                count is { Kind.Length: > 0, Value: >= 1 } || resource.NamedResourceSpec is { Kind.Length: > 0, Value.Length: > 0 },
                count?.Kind ?? resource.NamedResourceSpec?.Kind ?? "(none)"
            );
        }
    }
}
