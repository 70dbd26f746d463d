// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using ServiceStatus = Swarm.Api.ListServiceStatusesResponse.Types.ServiceStatus;

namespace Swarm.Manager;

/// <summary>Computes per-service task counts.</summary>
internal static class ServiceStatuses
{
    /// <summary>Counts a service's desired, running and completed tasks.</summary>
    /// <param name="serviceId">The service ID. All counts are zero if the service does not exist.</param>
    public static ServiceStatus CountTasks(IStoreReader state, string serviceId)
    {
        var status = new ServiceStatus { ServiceId = serviceId };
        if (state.Get<Service>(serviceId) is not { } service)
        {
            return status;
        }

        ulong run = service.GetRun();
        ulong unfinished = 0;
        ulong meantToRun = 0;
        ulong? completedSlot = null;
        foreach (ClusterTask task in state.TasksByService(serviceId))
        {
            if (task.GetRun() != run)
            {
                continue;
            }

            TaskState observed = task.ObservedState();
            if (task.DesiredState == TaskState.Running)
            {
                meantToRun++;
            }

            bool isWanted = task.DesiredState is TaskState.Running or TaskState.Complete;
            if (isWanted && observed != TaskState.Complete)
            {
                unfinished++;
            }

            bool mustStop = task.DesiredState > TaskState.Complete;
            if (observed == TaskState.Running && !mustStop)
            {
                status.RunningTasks++;
            }

            // Count each batch job slot once: it can have two completed tasks if its first node was temporarily lost. Tasks are ordered by
            // slot.
            bool isCounted = service.Spec?.ModeCase == ServiceSpec.ModeOneofCase.ReplicatedJob && completedSlot == task.Slot;
            if (observed == TaskState.Complete && !isCounted)
            {
                status.CompletedTasks++;
                completedSlot = task.Slot;
            }
        }

        status.DesiredTasks = service.Spec switch
        {
            { Replicated: { } replicated } => replicated.Replicas,
            { ReplicatedJob: { } batchJob } => batchJob.MaxConcurrent == 0 ? batchJob.TotalCompletions : batchJob.MaxConcurrent,
            { ModeCase: ServiceSpec.ModeOneofCase.Global } => meantToRun,
            _ => unfinished,
        };
        return status;
    }
}
