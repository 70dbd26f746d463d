// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>Exposes the feature-specific spec details that orchestration needs. Thread-safe.</summary>
/// <remarks>The results depend only on stored objects, not on which features the current leader has.</remarks>
internal static class SpecQueries
{
    /// <summary>Determines whether the replica count was set by autoscaling rather than by a user.</summary>
    public static bool HasAutoscaledReplicas(this ServiceSpec spec) =>
        spec.Annotations?.Labels.GetValueOrDefault(ScaledReplicas.ChosenLabel) is not null;

    /// <summary>Determines whether a service's update also monitors new tasks that aren't replacements.</summary>
    public static bool MonitorsAllNewTasks(this Service service) =>
        service.HasActiveCanaries() || service.UpdateStatus.GetReason() == StatusReason.UpdateFromZero;
}
