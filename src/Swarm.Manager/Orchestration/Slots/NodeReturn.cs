// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Lets a task continue if its node was DOWN, and returns before a replacement has started. Often, only the agent of the node was away. The
/// node has not received the request to stop the task, because it gets its assignments only after this decision. The same applies to
/// a task inside a program that only seemed to have ended.
/// </summary>
internal static class NodeReturn
{
    // Marks a task whose stop was requested while its node was DOWN. The value is empty until the node returns.
    private const string Label = "swarm.ext.v1.stopped-while-down";
    private const string Continued = "continued";
    private const string Replaced = "replaced";

    /// <summary>Marks a task whose stop is requested while its node is DOWN.</summary>
    public static ClusterTask Mark(ClusterTask task) => WithMark(task, "");

    /// <summary>
    /// Whether a task continued after its node was DOWN. If it has ended, the reason is probably that the machine was off. This is no restart
    /// attempt.
    /// </summary>
    public static bool HasContinued(ClusterTask task) => GetMark(task) == Continued;

    /// <summary>Whether the node of a task was DOWN while the task had to run.</summary>
    public static bool WasLost(ClusterTask task) => GetMark(task) is not null;

    /// <summary>Decides about a task whose node has returned.</summary>
    /// <returns>The next change of the slot. Null if there is no such task.</returns>
    public static SlotDecision? Plan(Service service, SlotTasks slot, IStoreReader head)
    {
        foreach (ClusterTask task in slot.All)
        {
            if (
                task.DesiredState == TaskState.Shutdown
                && task.ObservedState() <= TaskState.Running
                && GetMark(task) is { Length: 0 }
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
        && !NodeDrain.MustLeave(task, head)
        && !HasOldData(task, service.Spec, head)
        && !TaskFreshness.IsDirty(task, service, head.Get<Node>(task.NodeId))
        && task.GetVolumes().All(v => head.Get<Volume>(v.Id) is not { Spec.Availability: VolumeSpec.Types.VolumeAvailability.Drain })
        && !Array.Exists(slot.Runnable, static t => t.ObservedState() is >= TaskState.Starting and <= TaskState.Running);

    // Meanwhile, a later task has run on another node, and has the newest data.
    private static bool HasOldData(ClusterTask task, ServiceSpec service, IStoreReader head) =>
        LocalVolumes
            .GetSources(task.Spec)
            .Where(source => LocalVolumes.MustStay(service, source))
            .Select(source => DataLocationRecords.Read(head.Get<Resource>(DataLocationRecords.GetId(service, task, source))))
            .Any(location => location is not null && location.NodeId != task.NodeId);

    // The node now stops a task that does not continue, so it cannot continue later.
    private static Action<IStoreTransaction> Write(ClusterTask task, SlotTasks slot, bool continues) =>
        tx =>
        {
            if (!continues)
            {
                tx.Update(WithMark(task, Replaced));
                return;
            }

            tx.Update(WithMark(task, Continued).WithDesiredState(slot.Goal));
            foreach (ClusterTask replacement in slot.Runnable)
            {
                tx.SetDesiredState(replacement.Id, TaskState.Shutdown);
            }
        };

    private static string? GetMark(ClusterTask task) =>
        task.Annotations is { } annotations && annotations.Labels.TryGetValue(Label, out string? mark) ? mark : null;

    private static ClusterTask WithMark(ClusterTask task, string mark)
    {
        Annotations before = task.Annotations ?? new Annotations();
        IEnumerable<KeyValuePair<string, string>> others = before.Labels.Where(static l => l.Key != Label);
        return task.WithAnnotations(before.WithLabels([.. others, new(Label, mark)]));
    }
}
