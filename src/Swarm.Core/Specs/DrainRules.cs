// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Decides how a task is moved off a draining node. This pure logic is shared by the leader and the plans shown to users.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class DrainRules
{
    /// <summary>Gets the drain order for a running task.</summary>
    /// <param name="service">The current service spec, or null for a standalone task.</param>
    /// <param name="node">The node that the task is running on.</param>
    public static DrainOrder GetOrder(ServiceSpec? service, ClusterTask task, Node node)
    {
        if (service?.Replicated is null || LocalVolumes.GetPinningVolumes(service, task, node).Count > 0)
        {
            return DrainOrder.StopLast;
        }

        if (service.Update?.Order == UpdateConfig.Types.UpdateOrder.StartFirst)
        {
            return DrainOrder.StartFirst;
        }

        if (service.Replicated.Replicas > 1 && !WritesFiles(task.Spec) && RebalanceLabels.Get(service.Annotations) != RebalanceLabels.Never)
        {
            return DrainOrder.StartFirst;
        }

        return task.Spec?.Restart?.Condition == RestartPolicy.Types.RestartCondition.None ? DrainOrder.StopLast : DrainOrder.StopFirst;
    }

    // Even a read-only cluster volume can be limited to one node.
    private static bool WritesFiles(TaskSpec? task) =>
        TaskVolumes.GetRequests(task).Count > 0
        || task?.Container?.Mounts.Any(static m => !m.Readonly && m.Type != Mount.Types.Type.Tmpfs) == true;
}
