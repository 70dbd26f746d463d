// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using UpdateState = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Samples.Swarmctl;

/// <summary>Changes the specs of services.</summary>
internal static class ServiceUpdate
{
    /// <summary>
    /// Changes a service, unless it already has the new spec. Managers store the spec before each update for a rollback. An update without a
    /// change would replace it.
    /// </summary>
    /// <param name="run">The run of the command.</param>
    /// <param name="service">The service as stored.</param>
    /// <param name="change">Changes the spec in place. It can be called more than once.</param>
    /// <returns>False if there was nothing to change.</returns>
    public static async Task<bool> TryApplyAsync(Invocation run, Service service, Action<ServiceSpec> change)
    {
        ServiceSpec desired = service.Spec.Clone();
        change(desired);
        if (!HasEffectWithoutChange(service) && desired.Equals(service.Spec))
        {
            return false;
        }

        await run.Client.Services.UpdateAsync(service.Id, change, run.Cancellation);
        return true;
    }

    // As in Docker, an update without a change continues a paused update, and starts a job again.
    private static bool HasEffectWithoutChange(Service service) =>
        service.IsJob() || service.UpdateStatus?.State is UpdateState.Paused or UpdateState.RollbackPaused;
}
