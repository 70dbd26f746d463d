// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Runs one task of each global batch job to its completion on each node that is READY and ACTIVE and meets the constraints.
/// </summary>
/// <remarks>
/// A node that joins or returns later also runs its task. If a node is drained or goes down, its task is stopped. It starts again when the
/// node returns, unless it has completed. A new run stops the tasks of the previous run first.
/// </remarks>
/// <param name="options">The options. Null means the defaults.</param>
internal sealed class GlobalBatchJobOrchestrator(OrchestrationOptions? options = null) : ServiceOrchestrator(options)
{
    public override string Name => "global-job";

    private protected override TaskState Goal => TaskState.Complete;

    private protected override bool Handles(Service service) => service.Spec?.ModeCase == ServiceSpec.ModeOneofCase.GlobalJob;

    private protected override IEnumerable<SlotKey> PossibleSlots(IStoreReader head) =>
        head.All<Node>().Select(static n => new SlotKey(0, n.Id));

    private protected override IEnumerable<ClusterTask> TasksOf(IStoreReader head, string serviceId, SlotKey key) =>
        head.TasksByServiceAndNode(serviceId, key.NodeId);

    // The tasks of a run keep their spec. A changed spec applies to the next run.
    private protected override bool MayUpdate(ServiceEntry entry, SlotKey key, IStoreReader head) => false;

    private protected override void EnqueueNode(string nodeId, IStoreReader head) => EnqueueAll(new SlotKey(0, nodeId));

    private protected override SlotDecision Plan(ServiceEntry entry, SlotKey key, SlotTasks slot, IStoreReader head, ControllerTime time)
    {
        Service batchJob = entry.Service;
        if (head.Get<Node>(key.NodeId) is not { } node)
        {
            // The id of the removed node is never used again, so remove all tasks of this slot.
            return End(slot.All.FirstOrDefault(), TaskState.Remove);
        }

        bool mustLeave =
            node.MustBeEmpty() && !Array.Exists(slot.Runnable, t => node.KeepsWhileDraining(t) || NodeDrain.SurvivesRestart(t, node));
        if (mustLeave || !NodeFit.Allows(batchJob.Spec?.Task, node))
        {
            return End(Array.Find(slot.Runnable, static t => t.ObservedState() != TaskState.Complete), TaskState.Shutdown);
        }

        bool open = NodeAvailabilityRules.AcceptsTasks(node) && NodeFit.Matches(batchJob.Spec?.Task, node);
        SlotDecision step = BatchJobSlotPlanner.Plan(batchJob, key, slot, mayReplace: open, head, time, Options);
        if (step.Info.State != SlotState.Empty || step.Write is not null || !open || !BatchJobRuns.HasStarted(batchJob))
        {
            return step;
        }

        // The run is new, or the node is new or has returned. The task that was stopped on this node can still run.
        SlotTasks current = slot.OfRun(batchJob.GetRun());
        TaskState desired = current.Newest is null
            ? TaskState.Complete
            : RestartSupervisor.GetInitialState(current, batchJob.Spec?.Task?.Restart, updated: true, head);
        return step with { Write = tx => tx.CreateTask(batchJob.Id, key, desired) };
    }

    private static SlotDecision End(ClusterTask? task, TaskState desired) =>
        task is null ? SlotDecision.Nothing : SlotDecision.Nothing with { Write = SlotPlanner.Write(task, desired) };
}
