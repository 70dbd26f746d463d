// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>Rejects a node if the task would take resources or host ports that a higher-priority task is waiting for there.</summary>
internal sealed class PriorityFilter : IFilterPlugin
{
    public const string PluginName = "priority-hold";

    public string Name => PluginName;

    public IReadOnlyList<QueueingHint> QueueingHints { get; } = [QueueingHint.ForNodes(NodeChangeKinds.Load)];

    public string? Filter(PlacementContext context, NodeInfo node) =>
        node.AwaitedBy is { Count: > 0 } waiting && DelaysAny(context, node, waiting) ? "resources held for a higher-priority task" : null;

    private static bool DelaysAny(PlacementContext context, NodeInfo node, List<ClusterTask> waiting)
    {
        int priority = TaskSettings.GetPriority(context.Task);
        return waiting.Exists(task => TaskSettings.GetPriority(task) > priority && Competes(context.Requirements, new(task), node));
    }

    private static bool Competes(TaskRequirements task, TaskRequirements urgent, NodeInfo node) =>
        urgent.Resources.Any(held => task.Resources.Any(wanted => wanted.Name == held.Name && wanted.Needed > held.SurplusOn(node)))
        || urgent.HostPorts.Intersect(task.HostPorts).Any();
}
