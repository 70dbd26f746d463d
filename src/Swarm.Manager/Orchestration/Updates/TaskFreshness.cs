// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Orchestration.Updates;
using ApiTask = Swarm.Api.Objects.Task;

namespace Swarm.Orchestration;

/// <summary>Checks whether tasks match the spec of their service. Thread-safe.</summary>
public static class TaskFreshness
{
    /// <summary>Gets whether an update would keep the task.</summary>
    /// <remarks>
    /// A task is up to date if it has the current spec, or an older spec that requests the same work. So a service that was only scaled
    /// keeps its tasks.
    /// </remarks>
    /// <param name="task">The task.</param>
    /// <param name="service">The service of the task.</param>
    /// <param name="node">The node of the task. Null if there is none.</param>
    /// <returns>True if the task matches the spec.</returns>
    public static bool IsUpToDate(ApiTask task, Service service, Node? node)
    {
        ArgumentNullException.ThrowIfNull(task);
        ArgumentNullException.ThrowIfNull(service);
        return !TaskDirtiness.IsDirty(task, service, node);
    }
}
