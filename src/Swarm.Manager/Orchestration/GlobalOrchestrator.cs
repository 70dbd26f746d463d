// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Runs one task per global service on every READY, ACTIVE node that satisfies the service's constraints.</summary>
/// <remarks>
/// Tasks are assigned to a node at creation, and are stopped if it is drained, goes down or no longer satisfies the constraints. A paused
/// node keeps its task but receives no new ones. For in-process services, an outdated task keeps running until the application on its node
/// is upgraded.
/// </remarks>
/// <param name="options">The orchestration options, or null to use the defaults.</param>
internal sealed class GlobalOrchestrator(OrchestrationOptions? options = null) : ServiceOrchestrator(options)
{
    public override string Name => "global";

    private protected override bool Handles(Service service) => service.Spec?.ModeCase == ServiceSpec.ModeOneofCase.Global;

    private protected override IEnumerable<SlotKey> PossibleSlots(IStoreReader head) =>
        head.All<Node>().Select(static n => new SlotKey(0, n.Id));

    private protected override IEnumerable<ClusterTask> TasksOf(IStoreReader head, string serviceId, SlotKey key) =>
        head.TasksByServiceAndNode(serviceId, key.NodeId);

    private protected override bool MayUpdate(ServiceEntry entry, SlotKey key, IStoreReader head) =>
        head.Get<Node>(key.NodeId) is { } node
        && NodeAvailabilityRules.AcceptsTasks(node)
        && NodeFit.Matches(entry.Service.Spec?.Task, node);

    private protected override void EnqueueNode(string nodeId, IStoreReader head) => EnqueueAll(new SlotKey(0, nodeId));

    private protected override SlotDecision Plan(ServiceEntry entry, SlotKey key, SlotTasks slot, IStoreReader head, ControllerTime time)
    {
        Service service = entry.Service;
        if (head.Get<Node>(key.NodeId) is not { } node)
        {
            // Node IDs are never reused, so remove every task in the slot.
            return StopTasks(slot.All, TaskState.Remove);
        }

        bool fits = NodeFit.Matches(service.Spec?.Task, node);
        if (node.MustBeEmpty() && Array.TrueForAll(slot.Runnable, task => NodeDrain.MustLeave(task, node)))
        {
            return StopTasks(slot.Runnable, TaskState.Shutdown);
        }

        bool isAllowed = NodeFit.Allows(service.Spec?.Task, node);
        if (!isAllowed && Canaries.AreActiveOrFailed(service) && service.PreviousSpec is { } previous)
        {
            // The new constraints don't apply to non-canary tasks until the canaries are promoted.
            isAllowed = NodeFit.Allows(previous.Task, node);
            fits = FindTemplate(service, node, head) is not null;
        }

        if (!isAllowed && !slot.Runnable.Any(task => NodeFit.WaitsForApplication(task, service.Spec?.Task, node)))
        {
            return StopTasks(slot.Runnable, TaskState.Shutdown);
        }

        bool open = fits && NodeAvailabilityRules.AcceptsTasks(node);
        SlotDecision step = SlotPlanner.Plan(service, key, slot, mayReplace: open, head, time, Options);
        bool free =
            step.Info.State == SlotState.Empty
            || (step.Info.State == SlotState.Finished && !RestartSupervisor.TerminatedUnprompted(step.Main!));
        if (!free || !open)
        {
            return step;
        }

        // The node is new or has come back. The restart delay applies only after a failure on this node, but the new task always waits for
        // the old ones to stop.
        bool failed = slot.Newest is { } newest && RestartSupervisor.TerminatedUnprompted(newest);
        TaskState desired = slot.Newest is null
            ? TaskState.Running
            : RestartSupervisor.GetInitialState(slot, service.Spec?.Task?.Restart, updated: !failed, head);
        ClusterTask? model = FindTemplate(service, node, head);
        return step with { Write = tx => tx.CreateTask(service.Id, key, desired, model: model) };
    }

    private static ClusterTask? FindTemplate(Service service, Node node, IStoreReader head) =>
        OldSpecs.ForNewSlot(service, head) is { } old && NodeFit.Matches(old.Spec, node) ? old : null;

    private static SlotDecision StopTasks(IReadOnlyList<ClusterTask> tasks, TaskState desired) =>
        tasks.Count == 0 ? SlotDecision.Nothing : SlotDecision.Nothing with { Write = tx => tx.SetDesiredState(tasks[0].Id, desired) };
}
