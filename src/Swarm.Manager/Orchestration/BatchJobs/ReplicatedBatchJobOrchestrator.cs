// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Runs each replicated batch job until the requested number of tasks has completed.</summary>
/// <remarks>
/// The tasks of a run have slots from 0, as in SwarmKit. A slot is done when one of its tasks has completed. If a task fails or loses its
/// node, a new task replaces it in the same slot. The restart policy applies, but a completed task is never restarted. A new run stops the
/// tasks of the previous run first.
/// </remarks>
/// <param name="options">The options. Null means the defaults.</param>
internal sealed class ReplicatedBatchJobOrchestrator(OrchestrationOptions? options = null) : ServiceOrchestrator(options)
{
    public override string Name => "replicated-job";

    private protected override TaskState Goal => TaskState.Complete;

    private protected override bool Handles(Service service) => service.Spec?.ModeCase == ServiceSpec.ModeOneofCase.ReplicatedJob;

    private protected override SlotKey KeyOf(ClusterTask task) => SlotKey.Numbered(task.Slot + 1);

    private protected override IEnumerable<ClusterTask> TasksOf(IStoreReader head, string serviceId, SlotKey key) =>
        head.TasksBySlot(serviceId, key.Slot - 1);

    // The tasks of a run keep their spec. A changed spec applies to the next run.
    private protected override bool MayUpdate(ServiceEntry entry, SlotKey key, IStoreReader head) => false;

    private protected override SlotDecision Plan(ServiceEntry entry, SlotKey key, SlotTasks slot, IStoreReader head, ControllerTime time)
    {
        // A change of a scheduled batch job can lower the number of slots during a run.
        bool isNeeded = key.Slot <= (entry.Service.Spec?.ReplicatedJob?.TotalCompletions ?? 0);
        return BatchJobSlotPlanner.Plan(entry.Service, key, slot, mayReplace: isNeeded, head, time, Options);
    }

    private protected override IEnumerable<Action<IStoreTransaction>> Balance(ServiceEntry entry, IStoreReader head)
    {
        if (entry.Service.Spec?.ReplicatedJob is not { } batchJob || !BatchJobRuns.HasStarted(entry.Service))
        {
            return [];
        }

        // A batch job can be created with 0 tasks and scaled later. Its limit is then 0, too. In SwarmKit, such a batch job never starts a
        // task.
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
