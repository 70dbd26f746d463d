// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;

namespace Swarm.Dashboard.Actions;

/// <summary>Which of a service's slots an update changes. After an unfinished update, they don't all run the service's spec.</summary>
/// <param name="Replaced">The number of slots that get a new task.</param>
/// <param name="Kept">The number of slots that already have a task with the new settings.</param>
/// <param name="Abandoned">The number of other tasks in those slots, which stop.</param>
/// <param name="StopsAll">Whether tasks are running, and all of them are replaced.</param>
internal readonly record struct UpdateScope(int Replaced, int Kept, int Abandoned, bool StopsAll)
{
    /// <summary>Gets the number of a global service's outdated tasks that stay, because their nodes take no new ones.</summary>
    public int Held { get; init; }

    /// <summary>Gets whether some new tasks have no node, so that the update may replace fewer.</summary>
    public bool MayStall { get; init; }

    /// <summary>Compares a service's tasks with the spec that it is about to have.</summary>
    /// <param name="next">The service with that spec, and with the spec's version if it has been used before.</param>
    /// <param name="state">The cluster before the update.</param>
    public static UpdateScope Of(Service next, ClusterSnapshot state)
    {
        Dictionary<string, Node> nodes = state.Nodes.ToDictionary(static n => n.Id, StringComparer.Ordinal);
        IEnumerable<ClusterTask> tasks = state.Tasks.Where(t => t.ServiceId == next.Id && t.MustRun());
        ILookup<bool, ClusterTask[]> slots = tasks
            .GroupBy(t => t.HasSlotNumber(next) ? (t.Slot, "") : (0UL, t.NodeId))
            .Select(static slot => slot.ToArray())
            .ToLookup(slot => Array.Exists(slot, Stays));
        int held = next.Spec.Global is null ? 0 : slots[false].Count(slot => IsPaused(slot[0].NodeId));
        return new UpdateScope(
            slots[false].Count() - held,
            slots[true].Count(),
            slots[true].Sum(slot => slot.Count(t => !Stays(t))),
            StopsAll: held == 0 && slots[false].Any(IsRunning) && !slots[true].Any(IsRunning)
        )
        {
            Held = held,
        };

        bool IsPaused(string nodeId) => nodes.GetValueOrDefault(nodeId)?.Spec is { Availability: not NodeSpec.Types.Availability.Active };

        bool Stays(ClusterTask task) =>
            !task.IsMarkedOutdated()
            && SpecNormalizer.HasCurrentWork(task, next)
            && FitsPlacement(task, next.Spec.Task, nodes.GetValueOrDefault(task.NodeId));

        static bool IsRunning(ClusterTask[] slot) => Array.Exists(slot, static t => t.ObservedState() == TaskState.Running);
    }

    // New placement rules replace only the tasks whose nodes break them.
    private static bool FitsPlacement(ClusterTask task, TaskSpec spec, Node? node)
    {
        Placement placement = spec.Placement ?? new Placement();
        if (placement.Equals(task.Spec?.Placement ?? new Placement()))
        {
            return true;
        }

        return node is not null
            && !ReservedNodes.Excludes(node, spec)
            && placement.Constraints.All(text =>
                ConstraintExpression.TryParse(text, out ConstraintExpression? rule, out _) && rule.Allows(node)
            );
    }
}
