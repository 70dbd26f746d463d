// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Maintains the desired replica count for each replicated service, using slots numbered from 1.</summary>
/// <remarks>
/// New replicas take the lowest free slot. When a task exits or its node is down, drained or removed, it is replaced in the same slot,
/// subject to the restart policy. Scale-down starts with the nodes running the most replicas. Running tasks are rebalanced only through
/// <see cref="RebalanceRequests"/>.
/// </remarks>
/// <param name="options">The orchestration options, or null to use the defaults.</param>
internal sealed class ReplicatedOrchestrator(OrchestrationOptions? options = null) : ServiceOrchestrator(options)
{
    public override string Name => "replicated";

    private protected override bool Handles(Service service) => service.Spec?.ModeCase == ServiceSpec.ModeOneofCase.Replicated;

    private protected override IEnumerable<ClusterTask> TasksOf(IStoreReader head, string serviceId, SlotKey key) =>
        head.TasksBySlot(serviceId, key.Slot);

    private protected override SlotDecision Plan(ServiceEntry entry, SlotKey key, SlotTasks slot, IStoreReader head, ControllerTime time) =>
        SlotPlanner.Plan(entry.Service, key, slot, mayReplace: true, head, time, Options);

    private protected override IEnumerable<Action<IStoreTransaction>> Balance(ServiceEntry entry, IStoreReader head)
    {
        ulong desired = entry.Service.Spec?.Replicated?.Replicas ?? 0;
        bool isBalanced = (ulong)entry.SlotsInUse.Count == desired && entry.FreeSlotsWithTasks.Count == 0;
        return isBalanced ? [] : Balance(entry, desired, head);
    }

    private protected override void EnqueueNode(string nodeId, IStoreReader head)
    {
        foreach (ClusterTask task in head.TasksByNode(nodeId))
        {
            if (task.Slot != 0)
            {
                Enqueue(task.ServiceId, SlotKey.Of(task));
            }
        }
    }

    private IEnumerable<Action<IStoreTransaction>> Balance(ServiceEntry entry, ulong desired, IStoreReader head)
    {
        string service = entry.Service.Id;
        ulong taken = (ulong)entry.SlotsInUse.Count;
        ulong slot = 0;
        if (taken < desired)
        {
            ClusterTask? old = OldSpecs.ForNewSlot(entry.Service, head);
            int missingCanaries = entry.Service.HasActiveCanaries()
                ? Canaries.GetCount(entry.Service.Spec) - entry.Update.Canaries.Count
                : 0;
            slot = entry.FirstFreeSlot();
            for (; taken < desired; taken++, slot++)
            {
                while (entry.SlotsInUse.ContainsKey(SlotKey.Numbered(slot)))
                {
                    slot++;
                }

                SlotKey key = SlotKey.Numbered(slot);
                ClusterTask? model = missingCanaries > 0 ? null : old;
                missingCanaries--;
                yield return tx => tx.CreateTask(service, key, TaskState.Running, model: model);
            }

            slot--;
        }

        // Also remove leftover tasks from unneeded slots. Skip the free slots that were just refilled above.
        IEnumerable<SlotKey> left = entry.FreeSlotsWithTasks.Where(key => key.Slot > slot);
        foreach (SlotKey key in taken > desired ? left.Concat(entry.SlotsToRemove(desired, FindBusy)) : left)
        {
            foreach (ClusterTask task in new SlotTasks(head.TasksBySlot(service, key.Slot)).All.Reverse())
            {
                yield return tx => tx.SetDesiredState(task.Id, TaskState.Remove);
            }
        }

        HashSet<ulong> FindBusy() => [.. Options.Admission.Features.SelectMany(feature => feature.FindBusySlots(head, entry.Service))];
    }
}
