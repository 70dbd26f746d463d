// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Describes why a task is pending or has stopped.</summary>
public static class TaskReasons
{
    /// <summary>Gets the reason from a task's status.</summary>
    /// <returns>
    /// The first of these that applies: the task's error, the services it is waiting for, an unassigned task's non-routine status message,
    /// or an empty string.
    /// </returns>
    public static string Describe(ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        if (task.Status is not { } status)
        {
            return "";
        }

        if (status.Err.Length > 0)
        {
            return status.Err;
        }

        if (
            task.DesiredState < TaskState.Running
            && !task.ObservedState().IsTerminal()
            && task.Annotations.GetStartDependencies() is { Count: > 0 } others
        )
        {
            return "starts after " + string.Join(", ", others);
        }

        bool waits = task.ObservedState() < TaskState.Assigned && task.DesiredState <= TaskState.Complete;
        return waits && !SwarmKitTexts.IsRoutine(status) ? StatusText.WithoutTags(status.Message) : "";
    }

    /// <summary>
    /// Gets the error from the slot's previous task. In a crash loop, this explains the failure while the newest task has no error yet.
    /// </summary>
    /// <param name="slot">The slot's tasks, in any order. May include <paramref name="task"/>.</param>
    /// <returns>The error, or an empty string if the previous task had none or ran a different spec.</returns>
    public static string DescribePrevious(ClusterTask task, IEnumerable<ClusterTask> slot)
    {
        ArgumentNullException.ThrowIfNull(task);
        ArgumentNullException.ThrowIfNull(slot);
        ClusterTask? previous = slot.Where(t => t.Id != task.Id && CreatedAt(t) <= CreatedAt(task)).MaxBy(CreatedAt);
        bool isSameWork = previous is not null && (Equals(previous.SpecVersion, task.SpecVersion) || Equals(previous.Spec, task.Spec));
        return isSameWork ? previous!.Status?.Err ?? "" : "";
    }

    internal static DateTimeOffset CreatedAt(ClusterTask task) => task.Meta?.CreatedAt?.ToDateTimeOffset() ?? DateTimeOffset.MinValue;
}
