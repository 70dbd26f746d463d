// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Runs each replicated batch job until it reaches the requested number of completions.</summary>
/// <remarks>
/// Slots are numbered from 0, as in SwarmKit, and a slot is done once any of its tasks completes. A task that fails or loses its node is
/// replaced in the same slot, subject to the restart policy. Completed tasks are never restarted. A new run first stops the previous run's
/// tasks.
/// </remarks>
/// <param name="options">The options, or null to use the defaults.</param>
internal sealed class ReplicatedBatchJobOrchestrator(OrchestrationOptions? options = null) : ServiceOrchestrator(options)
{
    public override string Name => "replicated-job";

    private protected override TaskState Goal => TaskState.Complete;

    private protected override bool Handles(Service service) => service.Spec?.ModeCase == ServiceSpec.ModeOneofCase.ReplicatedJob;

    private protected override SlotKey KeyOf(ClusterTask task) => SlotKey.Numbered(task.Slot + 1);

    private protected override IEnumerable<ClusterTask> TasksOf(IStoreReader head, string serviceId, SlotKey key) =>
        head.TasksBySlot(serviceId, key.Slot - 1);

    // Existing tasks keep their spec. Changes apply to the next run.
    private protected override bool MayUpdate(ServiceEntry entry, SlotKey key, IStoreReader head) => false;

    private protected override SlotDecision Plan(ServiceEntry entry, SlotKey key, SlotTasks slot, IStoreReader head, ControllerTime time)
    {
        // Updating a scheduled batch job can reduce the slot count mid-run.
        bool isNeeded = key.Slot <= (entry.Service.Spec?.ReplicatedJob?.TotalCompletions ?? 0);
        return BatchJobSlotPlanner.Plan(entry.Service, key, slot, mayReplace: isNeeded, head, time, Options);
    }

    private protected override IEnumerable<Action<IStoreTransaction>> Balance(ServiceEntry entry, IStoreReader head)
    {
        if (entry.Service.Spec?.ReplicatedJob is not { } batchJob || !BatchJobRuns.HasStarted(entry.Service))
        {
            return [];
        }

        // A job created with 0 tasks and scaled up later still has a MaxConcurrent of 0. Treat that as unlimited, unlike SwarmKit, which
        // never starts such a job.
        ulong max = batchJob.MaxConcurrent == 0 ? batchJob.TotalCompletions : batchJob.MaxConcurrent;
        ulong used = (ulong)entry.SlotsInUse.Count;
        ulong active = (ulong)entry.ActiveSlots;
        return used >= batchJob.TotalCompletions || active >= max
            ? []
            : Start(entry, Math.Min(batchJob.TotalCompletions - used, max - active));
    }

    private protected override void EnqueueNode(string nodeId, IStoreReader head)
    {
        foreach (ClusterTask task in head.TasksByNode(nodeId))
        {
            Enqueue(task.ServiceId, KeyOf(task));
        }
    }

    private static IEnumerable<Action<IStoreTransaction>> Start(ServiceEntry entry, ulong count)
    {
        string service = entry.Service.Id;
        for (ulong slot = entry.FirstFreeSlot(); count > 0; slot++)
        {
            SlotKey key = SlotKey.Numbered(slot);
            if (!entry.SlotsInUse.ContainsKey(key))
            {
                count--;
                yield return tx => tx.CreateTask(service, key, TaskState.Complete);
            }
        }
    }
}
