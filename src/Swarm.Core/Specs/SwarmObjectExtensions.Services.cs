// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using State = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Core;

public static partial class SwarmObjectExtensions
{
    /// <summary>Gets whether an update is in its canary phase, in which no other tasks are replaced.</summary>
    public static bool HasActiveCanaries(this Service service) =>
        service.UpdateStatus?.State == State.Updating
        && service.UpdateStatus.GetReason() is StatusReason.CanariesStarting or StatusReason.CanariesAwaitingPromotion;

    /// <summary>Gets whether all canaries are running and waiting to be promoted.</summary>
    public static bool HasWaitingCanaries(this Service service) =>
        service.UpdateStatus?.State == State.Updating && service.UpdateStatus.GetReason() == StatusReason.CanariesAwaitingPromotion;

    /// <summary>Gets how long canaries must run before they are promoted automatically, or null if promotion is manual.</summary>
    public static TimeSpan? GetCanaryPromotionDelay(this ServiceSpec? spec) =>
        Canaries.PromoteAfterLabel.Get(spec?.Annotations) is { Ticks: > 0 } time ? time : null;

    /// <summary>
    /// Gets whether a rollback was triggered by a failed update rather than by a user. Only meaningful if the update status reports a
    /// rollback.
    /// </summary>
    public static bool HasAutomaticRollback(this Service service) =>
        service.PreviousSpec is null && service.UpdateStatus.GetReason() != StatusReason.RolledBackBeforeBackup;

    /// <summary>Gets whether a drain is in progress, with the node's tasks still waiting for their replacements.</summary>
    public static bool IsDraining(this Node node) =>
        node.Spec?.Availability == NodeSpec.Types.Availability.Drain && DrainRules.StartLabel.IsSet(node.Spec.Annotations);
}
