// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>The effective settings for a service update or rollback.</summary>
/// <param name="Parallelism">The number of slots to update at the same time.</param>
/// <param name="Delay">The delay after each slot.</param>
/// <param name="Monitor">How long to monitor a new task for failure after it starts running.</param>
/// <param name="OnFailure">The action to take if too many slots fail.</param>
/// <param name="MaxFailureRatio">The fraction of the update's slots that may fail.</param>
/// <param name="StartFirst">Whether new tasks start before the old tasks stop.</param>
/// <param name="CanaryCount">
/// The number of slots to update before promotion, or 0 if there are no canaries or they have been promoted.
/// </param>
internal readonly record struct UpdateRules(
    ulong Parallelism,
    TimeSpan Delay,
    TimeSpan Monitor,
    UpdateConfig.Types.FailureAction OnFailure,
    float MaxFailureRatio,
    bool StartFirst,
    int CanaryCount
)
{
    /// <summary>Gets a service's effective update settings. By default, slots are updated one at a time.</summary>
    public static UpdateRules Of(Service service)
    {
        UpdateConfig? config = IsRollback(service) ? service.Spec?.Rollback : service.Spec?.Update;
        ulong parallelism = config?.Parallelism ?? 1;
        return new UpdateRules(
            parallelism == 0 ? ulong.MaxValue : parallelism,
            AtLeastZero((config?.Delay).OrDefault(TimeSpan.Zero)),
            AtLeastZero((config?.Monitor).OrDefault(SwarmDefaults.UpdateMonitor)),
            config?.FailureAction ?? UpdateConfig.Types.FailureAction.Pause,
            config?.MaxFailureRatio ?? 0,
            config?.Order == UpdateConfig.Types.UpdateOrder.StartFirst,
            service.HasActiveCanaries() ? Canaries.GetCount(service.Spec) : 0
        );
    }

    /// <summary>Determines whether the service is rolling back to its previous spec.</summary>
    public static bool IsRollback(Service service) =>
        service.UpdateStatus?.State is UpdateStatus.Types.UpdateState.RollbackStarted or UpdateStatus.Types.UpdateState.RollbackPaused;

    /// <summary>Determines whether an update or rollback is in progress.</summary>
    public static bool IsActive(Service service) =>
        service.UpdateStatus?.State is UpdateStatus.Types.UpdateState.Updating or UpdateStatus.Types.UpdateState.RollbackStarted;

    /// <summary>Determines whether the update is paused, awaiting an operator.</summary>
    public static bool IsPaused(Service service) =>
        service.UpdateStatus?.State is UpdateStatus.Types.UpdateState.Paused or UpdateStatus.Types.UpdateState.RollbackPaused;

    private static TimeSpan AtLeastZero(TimeSpan time) => time < TimeSpan.Zero ? TimeSpan.Zero : time;
}
