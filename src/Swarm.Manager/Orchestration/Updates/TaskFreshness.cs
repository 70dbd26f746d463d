// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Manager.Internal;

/// <summary>Checks whether tasks match the spec of their service. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TaskFreshness
{
    private static readonly Placement NoPlacement = new();

    /// <summary>Gets whether an update would keep the task.</summary>
    /// <remarks>
    /// A task is up to date if it has the current spec, or an older spec that requests the same work. So a service that was only scaled
    /// keeps its tasks.
    /// </remarks>
    /// <param name="service">The service of the task.</param>
    /// <param name="node">The node of the task. Null if there is none.</param>
    /// <returns>True if the task matches the spec.</returns>
    public static bool IsUpToDate(ClusterTask task, Service service, Node? node)
    {
        ArgumentNullException.ThrowIfNull(task);
        ArgumentNullException.ThrowIfNull(service);
        return !IsDirty(task, service, node);
    }

    /// <summary>
    /// Whether a task must be replaced to match its service. A task is not replaced if the spec versions are equal, or if the task spec and
    /// the endpoint spec are equal. A missing value is equal to its default. It is also not replaced if only the placement changed and its node
    /// is still suitable.
    /// </summary>
    internal static bool IsDirty(ClusterTask task, Service service, Node? node)
    {
        if (task.SpecVersion is { } version && version.Equals(service.SpecVersion))
        {
            return false;
        }

        if (!SpecForm.HasCurrentWork(task, service))
        {
            return true;
        }

        return service.Spec?.Task is { } desired
            && !(task.Spec?.Placement ?? NoPlacement).Equals(desired.Placement ?? NoPlacement)
            && (node is null || !NodeFit.Allows(desired, node));
    }
}
