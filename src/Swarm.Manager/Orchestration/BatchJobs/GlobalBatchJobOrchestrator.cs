// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Runs each global batch job to completion on every READY, ACTIVE node that meets its constraints, with one task per node.
/// </summary>
/// <remarks>
/// Nodes that join or return later also run the job. If a node is drained or goes down, its unfinished task is stopped, then restarted when
/// the node returns. A new run first stops the previous run's tasks.
/// </remarks>
/// <param name="options">The options, or null to use the defaults.</param>
internal sealed class GlobalBatchJobOrchestrator(OrchestrationOptions? options = null) : ServiceOrchestrator(options)
{
    public override string Name => "global-job";

    private protected override TaskState Goal => TaskState.Complete;

    private protected override bool Handles(Service service) => service.Spec?.ModeCase == ServiceSpec.ModeOneofCase.GlobalJob;

    private protected override IEnumerable<SlotKey> PossibleSlots(IStoreReader head) =>
        head.All<Node>().Select(static n => new SlotKey(0, n.Id));

    private protected override IEnumerable<ClusterTask> TasksOf(IStoreReader head, string serviceId, SlotKey key) =>
        head.TasksByServiceAndNode(serviceId, key.NodeId);

    // Existing tasks keep their spec. Changes apply to the next run.
    private protected override bool MayUpdate(ServiceEntry entry, SlotKey key, IStoreReader head) => false;

    private protected override void EnqueueNode(string nodeId, IStoreReader head) => EnqueueAll(new SlotKey(0, nodeId));

    private protected override SlotDecision Plan(ServiceEntry entry, SlotKey key, SlotTasks slot, IStoreReader head, ControllerTime time)
    {
        Service batchJob = entry.Service;
        if (head.Get<Node>(key.NodeId) is not { } node)
        {
            // Node IDs are never reused, so remove all tasks in this slot.
            return StopTask(slot.All.FirstOrDefault(), TaskState.Remove);
        }

        bool mustLeave =
            node.MustBeEmpty() && !Array.Exists(slot.Runnable, t => node.KeepsWhileDraining(t) || NodeDrain.SurvivesRestart(t, node));
        if (mustLeave || !NodeFit.Allows(batchJob.Spec?.Task, node))
        {
            return StopTask(Array.Find(slot.Runnable, static t => t.ObservedState() != TaskState.Complete), TaskState.Shutdown);
        }

        bool open = NodeAvailabilityRules.AcceptsTasks(node) && NodeFit.Matches(batchJob.Spec?.Task, node);
        SlotDecision step = BatchJobSlotPlanner.Plan(batchJob, key, slot, mayReplace: open, head, time, Options);
        if (step.Info.State != SlotState.Empty || step.Write is not null || !open || !BatchJobRuns.HasStarted(batchJob))
        {
            return step;
        }

        // This is a new run, or a new or returning node. A task that was told to stop on this node may still be running.
        SlotTasks current = slot.OfRun(batchJob.GetRun());
        TaskState desired = current.Newest is null
            ? TaskState.Complete
            : RestartSupervisor.GetInitialState(current, batchJob.Spec?.Task?.Restart, updated: true, head);
        return step with { Write = tx => tx.CreateTask(batchJob.Id, key, desired) };
    }

    private static SlotDecision StopTask(ClusterTask? task, TaskState desired) =>
        task is null ? SlotDecision.Nothing : SlotDecision.Nothing with { Write = SlotPlanner.Write(task, desired) };
}
