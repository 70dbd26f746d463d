// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Manager.Internal;

/// <summary>Checks whether tasks match their service's spec. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TaskFreshness
{
    private static readonly Placement NoPlacement = new();

    /// <summary>Determines whether an update would leave a task in place.</summary>
    /// <remarks>
    /// A task is up to date if it has the current spec or an equivalent older one, so scaling a service doesn't replace its tasks.
    /// </remarks>
    /// <param name="service">The task's service.</param>
    /// <param name="node">The task's node, or null if it has none.</param>
    /// <returns>True if the task matches the spec.</returns>
    public static bool IsUpToDate(ClusterTask task, Service service, Node? node)
    {
        ArgumentNullException.ThrowIfNull(task);
        ArgumentNullException.ThrowIfNull(service);
        return !IsDirty(task, service, node);
    }

    /// <summary>
    /// Determines whether a task must be replaced to match its service. The task is kept if the spec versions match, if its task and
    /// endpoint specs are unchanged (treating unset values as defaults), or if only the placement changed and its node still qualifies.
    /// </summary>
    internal static bool IsDirty(ClusterTask task, Service service, Node? node)
    {
        if (task.IsMarkedOutdated())
        {
            return true;
        }

        if (task.SpecVersion is { } version && version.Equals(service.SpecVersion))
        {
            return false;
        }

        if (!SpecNormalizer.HasCurrentWork(task, service))
        {
            return true;
        }

        return service.Spec?.Task is { } desired
            && !(task.Spec?.Placement ?? NoPlacement).Equals(desired.Placement ?? NoPlacement)
            && (node is null || !NodeFit.Allows(desired, node));
    }
}
