// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>The rules for the update or the rollback of a service.</summary>
/// <param name="Parallelism">The number of slots to update at the same time.</param>
/// <param name="Delay">The delay after each slot.</param>
/// <param name="Monitor">How long a new task is monitored for failures after it started to run.</param>
/// <param name="OnFailure">The action if too many slots fail.</param>
/// <param name="MaxFailureRatio">The tolerated ratio of failed slots to all slots of the update.</param>
/// <param name="StartFirst">Whether new tasks start before the old tasks stop.</param>
/// <param name="CanaryCount">The number of slots to update before the promotion. 0 after the promotion, and without canaries.</param>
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
    /// <summary>Gets the current rules of a service. By default, one slot is updated at a time.</summary>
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

    /// <summary>Whether the service is returning to its previous spec.</summary>
    public static bool IsRollback(Service service) =>
        service.UpdateStatus?.State is UpdateStatus.Types.UpdateState.RollbackStarted or UpdateStatus.Types.UpdateState.RollbackPaused;

    /// <summary>Whether the update is replacing tasks.</summary>
    public static bool IsActive(Service service) =>
        service.UpdateStatus?.State is UpdateStatus.Types.UpdateState.Updating or UpdateStatus.Types.UpdateState.RollbackStarted;

    /// <summary>Whether the update is paused. It then waits for an operator.</summary>
    public static bool IsPaused(Service service) =>
        service.UpdateStatus?.State is UpdateStatus.Types.UpdateState.Paused or UpdateStatus.Types.UpdateState.RollbackPaused;

    private static TimeSpan AtLeastZero(TimeSpan time) => time < TimeSpan.Zero ? TimeSpan.Zero : time;
}
