// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>What features have added to a spec, as far as the orchestration must know it. Thread-safe.</summary>
/// <remarks>These answers follow from the stored objects alone. So they do not depend on the features of the present leader.</remarks>
internal static class SpecFacts
{
    /// <summary>Gets whether the managers have chosen the number of replicas, and not a user.</summary>
    public static bool HasChosenReplicas(this ServiceSpec spec) =>
        LabelValues.Find(spec.Annotations, ScaledReplicas.ChosenLabel) is not null;

    /// <summary>Gets whether the update of a service also monitors the tasks that replace no older task.</summary>
    public static bool TestsAllNewTasks(this Service service) =>
        service.HasActiveCanaries() || service.UpdateStatus.GetReason() == StatusReason.UpdateFromZero;
}
