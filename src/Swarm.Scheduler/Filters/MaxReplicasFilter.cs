// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>Accepts nodes that are below the service's per-node replica limit.</summary>
internal sealed class MaxReplicasFilter : IFilterPlugin
{
    /// <inheritdoc/>
    public string Name => "max-replicas";

    /// <inheritdoc/>
    public IReadOnlyList<QueueingHint> QueueingHints { get; } = [QueueingHint.ForNodes(NodeChangeKinds.ServiceTasks)];

    /// <inheritdoc/>
    public string? Filter(PlacementContext context, NodeInfo node)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(node);
        ulong max = context.Task.Spec?.Placement?.MaxReplicas ?? 0;
        string serviceId = context.Task.ServiceId;
        bool isFull =
            max > 0 && serviceId.Length > 0 && (ulong)(node.GetActiveTaskCount(serviceId) + node.OutgoingTasksOf(serviceId)) >= max;
        return isFull ? "max replicas per node limit exceed" : null;
    }
}
