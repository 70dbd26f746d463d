// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Reinstates a task if its node comes back from DOWN before a replacement has started, since often only the agent was unreachable. The
/// node hasn't seen the stop request, because it receives its assignments only after this decision. Also covers in-process tasks whose host
/// was wrongly presumed to have exited.
/// </summary>
internal static class NodeReturn
{
    // Marks a task that was told to stop while its node was DOWN. The value is empty until the node comes back.
    private const string Label = "swarm.ext.v1.stopped-while-down";
    private const string Continued = "continued";
    private const string Replaced = "replaced";

    // The node process that an in-process task was lost with. The node chooses the value, so its length is bounded.
    private const string StoppedInstanceLabel = "swarm.ext.v1.stopped-instance";
    private const int MaxInstanceLength = 63;

    /// <summary>Records that a task was told to stop while its node was DOWN.</summary>
    public static ClusterTask Mark(ClusterTask task, Node node)
    {
        ClusterTask marked = WithLabel(task, Label, "");
        return RuntimeNames.Get(task.Spec) == RuntimeNames.InProcess ? WithLabel(marked, StoppedInstanceLabel, GetInstance(node)) : marked;
    }

    /// <summary>
    /// Determines whether a task was reinstated after its node was DOWN. If such a task has exited, the machine was probably powered off,
    /// so it doesn't use up a restart attempt.
    /// </summary>
    public static bool HasContinued(ClusterTask task) => GetMark(task) == Continued;

    /// <summary>Determines whether a task's node went DOWN while the task should have been running.</summary>
    public static bool WasLost(ClusterTask task) => GetMark(task) is not null;

    /// <summary>Decides whether to reinstate a task whose node has come back.</summary>
    /// <returns>The next change to the slot, or null if it has no such task.</returns>
    public static SlotDecision? Plan(Service service, SlotTasks slot, IStoreReader head)
    {
        foreach (ClusterTask task in slot.All)
        {
            if (
                task.DesiredState == TaskState.Shutdown
                && task.ObservedState() <= TaskState.Running
                && GetMark(task)?.Length == 0
                && head.Get<Node>(task.NodeId) is { } node
                && !node.HasLost(task)
            )
            {
                return new SlotDecision(
                    new SlotInfo(SlotState.Active, task.NodeId, true),
                    task,
                    Write(task, slot, CanContinue(task, service, slot, head)),
                    null
                );
            }
        }

        return null;
    }

    private static bool CanContinue(ClusterTask task, Service service, SlotTasks slot, IStoreReader head) =>
        task.ObservedState() == TaskState.Running
        && !HasProcessRestarted(task, head.Get<Node>(task.NodeId))
        && !NodeDrain.MustLeave(task, head)
        && !HasOldData(task, service.Spec, head)
        && !TaskFreshness.IsDirty(task, service, head.Get<Node>(task.NodeId))
        && task.GetVolumes().All(v => head.Get<Volume>(v.Id) is not { Spec.Availability: VolumeSpec.Types.VolumeAvailability.Drain })
        && !Array.Exists(slot.Runnable, static t => t.ObservedState() is >= TaskState.Starting and <= TaskState.Running);

    // Reinstating such a task would report its crash a second time, and blame it for the new process's next crash.
    private static bool HasProcessRestarted(ClusterTask task, Node? node) =>
        task.Annotations.Labels.TryGetValue(StoppedInstanceLabel, out string? instance) && instance != GetInstance(node);

    private static string GetInstance(Node? node)
    {
        string instance = node?.Description?.Engine?.Labels.GetValueOrDefault(NodeProcesses.InstanceLabel) ?? "";
        return instance.Length <= MaxInstanceLength ? instance : "";
    }

    // True if a newer task has since run on another node, which now holds the latest data.
    private static bool HasOldData(ClusterTask task, ServiceSpec service, IStoreReader head) =>
        LocalVolumes
            .GetSources(task.Spec)
            .Where(source => LocalVolumes.IsPinned(service, source))
            .Select(source => DataLocationRecords.Read(head.Get<Resource>(DataLocationRecords.GetId(service, task, source))))
            .Any(location => location is not null && location.NodeId != task.NodeId);

    // The decision is final, because the node will now stop any task that isn't reinstated.
    private static Action<IStoreTransaction> Write(ClusterTask task, SlotTasks slot, bool continues) =>
        tx =>
        {
            if (!continues)
            {
                tx.Update(WithLabel(task, Label, Replaced));
                return;
            }

            tx.Update(WithLabel(task, Label, Continued).WithDesiredState(slot.Goal));
            foreach (ClusterTask replacement in slot.Runnable)
            {
                tx.SetDesiredState(replacement.Id, TaskState.Shutdown);
            }
        };

    private static string? GetMark(ClusterTask task) =>
        task.Annotations is { } annotations && annotations.Labels.TryGetValue(Label, out string? mark) ? mark : null;

    private static ClusterTask WithLabel(ClusterTask task, string key, string value)
    {
        Annotations before = task.Annotations ?? new Annotations();
        IEnumerable<KeyValuePair<string, string>> others = before.Labels.Where(l => l.Key != key);
        return task.WithAnnotations(before.WithLabels([.. others, new(key, value)]));
    }
}
