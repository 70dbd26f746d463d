// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Creates the names of tasks that operators see.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TaskNaming
{
    /// <summary>
    /// Gets the name of a task: its own name if it has one, otherwise SERVICE.SLOT.TASKID. A task of a global service has
    /// SERVICE.NODEID.TASKID.
    /// </summary>
    /// <param name="task">The task.</param>
    /// <returns>The name.</returns>
    public static string Name(ClusterTask task)
    {
        if (task.Annotations is { Name.Length: > 0 } own)
        {
            return own.Name;
        }

        string service = task.ServiceAnnotations?.Name ?? "";
        return task.Slot != 0 ? $"{service}.{task.Slot}.{task.Id}" : $"{service}.{task.NodeId}.{task.Id}";
    }

    /// <summary>
    /// Gets whether the slot of a task has a number. In global services, each node is a slot without a number. As in SwarmKit, the slots of
    /// replicated batch jobs start at 0, and those of other services at 1.
    /// </summary>
    /// <param name="task">The task.</param>
    /// <param name="service">The service of the task. Null if it is unknown.</param>
    /// <returns>True if <c>Slot</c> is the number of the slot.</returns>
    public static bool HasSlotNumber(ClusterTask task, Service? service)
    {
        ArgumentNullException.ThrowIfNull(task);
        return task.Slot != 0 || service?.Spec?.ModeCase == ServiceSpec.ModeOneofCase.ReplicatedJob;
    }
}
