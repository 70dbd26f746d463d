// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Gets the reason why a task is pending or has ended, as text.</summary>
public static class TaskReasons
{
    /// <summary>Gets the reason from the status of a task.</summary>
    /// <returns>
    /// The error of the task. Without an error: the services for which the task waits, or the unusual status message of a task without a
    /// node. Otherwise an empty string.
    /// </returns>
    public static string Of(ClusterTask task)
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
    /// Gets the error of the previous task in the same slot. If tasks of a slot fail again and again, the newest task has no error yet. This
    /// error then explains why the slot does not run.
    /// </summary>
    /// <param name="slot">The tasks of the same slot, in any order. They can include <paramref name="task"/>.</param>
    /// <returns>The error. Empty if the previous task had no error or did other work, because an update replaced it.</returns>
    public static string OfPrevious(ClusterTask task, IEnumerable<ClusterTask> slot)
    {
        ArgumentNullException.ThrowIfNull(task);
        ArgumentNullException.ThrowIfNull(slot);
        ClusterTask? previous = slot.Where(t => t.Id != task.Id && CreatedAt(t) <= CreatedAt(task)).MaxBy(CreatedAt);
        bool isSameWork = previous is not null && (Equals(previous.SpecVersion, task.SpecVersion) || Equals(previous.Spec, task.Spec));
        return isSameWork ? previous!.Status?.Err ?? "" : "";
    }

    /// <summary>Gets the time when a task was created.</summary>
    internal static DateTimeOffset CreatedAt(ClusterTask task) => task.Meta?.CreatedAt?.ToDateTimeOffset() ?? DateTimeOffset.MinValue;
}
