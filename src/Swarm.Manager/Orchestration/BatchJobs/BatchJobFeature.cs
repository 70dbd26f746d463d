// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Adds support for scheduled batch job runs.</summary>
internal sealed class BatchJobFeature : BuiltInFeature
{
    public override IReadOnlyList<string> ResourceKinds => [ManagerRecords.ScheduleKind];

    // The task is the only record that its slot has run.
    public override void CheckRequest(IStoreReader state, ICallerIdentity? caller, IStoreObject stored, IStoreObject? changed)
    {
        if (
            stored is ClusterTask task
            && task.JobIteration is not null
            && task.Spec?.Restart?.Condition == RestartPolicy.Types.RestartCondition.None
            && state.Get<Service>(task.ServiceId) is { } job
            && task.GetRun() == job.GetRun()
        )
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"removing task {task.Id} would run it again, but batch job {ObjectNaming.GetName(job)} must never restart. "
                    + "Remove the batch job, or force an update to start a new run"
            );
        }
    }
}
