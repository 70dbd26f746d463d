// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Specs;

/// <summary>Validates task specs, without access to the store.</summary>
internal static class TaskSpecValidator
{
    /// <summary>Rejects a spec that violates a rule.</summary>
    /// <param name="spec">The task spec of a service.</param>
    /// <param name="acceptNames">True to accept secrets and configs without ids.</param>
    /// <exception cref="Swarm.Core.SwarmException">The spec violates a rule. The message describes the rule.</exception>
    public static void Validate(TaskSpec? spec, bool acceptNames)
    {
        SpecRules.SpecPresent.Require(spec is not null, "task");
        ResourcesValidator.Validate(spec!.Resources);
        Restart(spec.Restart);
        PlacementValidator.Validate(spec.Placement);
        foreach (ResourceReference reference in spec.ResourceReferences)
        {
            SpecRules.ResourceReference.Require(
                reference.ResourceId.Length > 0 && reference.ResourceType is ResourceType.Secret or ResourceType.Config or ResourceType.Volume);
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
}
