// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Condition = Swarm.Api.RestartPolicy.Types.RestartCondition;

namespace Swarm.Client;

/// <summary>Determines why a service is not converging from its update status and tasks. Has no side effects.</summary>
internal static class ServiceFailures
{
    /// <summary>The reason reported when a global service or batch job has no task on any node.</summary>
    public const string NoTasks = "it has no tasks on any node";

    /// <summary>Gets the reason why an update or a rollback failed.</summary>
    /// <param name="service">The service, which must have an update status.</param>
    /// <param name="tasks">All of the service's tasks.</param>
    /// <returns>The reason in parentheses with a leading space, or an empty string if unknown.</returns>
    public static string OfUpdate(Service service, IReadOnlyCollection<ClusterTask> tasks)
    {
        string reason = FindCause(service, tasks) is { } failed ? failed.GetProblem() : "";
        if (reason.Length == 0)
        {
            reason = SwarmKitTexts.GetCause(service.UpdateStatus);
        }

        return reason.Length > 0 ? $" ({reason})" : "";
    }

    /// <summary>Finds the task that caused an update to fail.</summary>
    /// <returns>The task, or null if it is unknown or no longer exists.</returns>
    public static ClusterTask? FindCause(Service service, IEnumerable<ClusterTask> tasks) =>
        service.UpdateStatus.GetFailedTaskId() is { } id ? tasks.FirstOrDefault(task => task.Id == id) : null;

    /// <summary>Gets the first known reason that a slot is not running.</summary>
    /// <returns>The task name and reason, or an empty string if there is none.</returns>
    public static string OfSlots(Service service, IReadOnlyCollection<ClusterTask> tasks)
    {
        foreach (List<ClusterTask> slot in SlotsOf(service, tasks))
        {
            ClusterTask newest = slot[^1];
            if (newest.ObservedState() == TaskState.Running || !ServiceProgress.IsCurrent(service, newest))
            {
                continue;
            }

            string reason = newest.GetProblem();
            reason = reason.Length > 0 ? reason : newest.GetPreviousError(slot);
            reason = reason.Length > 0 ? reason : OfCompletion(slot);
            if (reason.Length > 0)
            {
                return $"{NameOf(service, newest)}: {reason}";
            }
        }

        return "";
    }

    /// <summary>Finds a slot whose task has exited and whose restart policy prevents a replacement.</summary>
    /// <param name="service">The service, which must not have an update in progress.</param>
    /// <param name="tasks">All of the service's tasks.</param>
    /// <returns>What happened and which setting prevents a restart, or an empty string if there is no such slot.</returns>
    public static string FindPermanentFailure(Service service, IReadOnlyCollection<ClusterTask> tasks)
    {
        foreach (List<ClusterTask> slot in SlotsOf(service, tasks))
        {
            ClusterTask newest = slot[^1];

            // If the spec is different, an update will replace the task. A batch job's tasks are never updated within a run.
            bool isFinal =
                service.IsBatchJob()
                || (
                    SpecNormalizer.HasSameWork(newest.Spec, service.Spec.Task)
                    && Equals(newest.Spec?.Placement ?? new Placement(), service.Spec.Task?.Placement ?? new Placement())
                );
            if (slot.Exists(static t => t.DesiredState <= TaskState.Running) || !TerminatedWithoutStopRequest(newest) || !isFinal)
            {
                continue;
            }

            if (ExplainNoRestart(slot) is { } limit)
            {
                int ends = CountExits(slot);
                string what = newest.ObservedState() == TaskState.Complete ? "exited" : "failed";
                string times = ends > 1 ? string.Create(CultureInfo.InvariantCulture, $" {ends} times") : "";
                string reason = newest.GetProblem();
                return $"{NameOf(service, newest)} {what}{times} and will not be restarted ({limit})"
                    + (reason.Length > 0 ? ": " + reason : "");
            }
        }

        return "";
    }

    // A service whose tasks always exit immediately never converges, even though none reports an error.
    private static string OfCompletion(List<ClusterTask> slot)
    {
        ClusterTask newest = slot[^1];
        ClusterTask last = newest.ObservedState() != TaskState.Complete && slot.Count > 1 ? slot[^2] : newest;
        bool isSameWork = Equals(last.SpecVersion, newest.SpecVersion) || Equals(last.Spec, newest.Spec);
        return last.ObservedState() == TaskState.Complete && isSameWork
            ? "the task exited without an error, but service tasks are expected to keep running"
            : "";
    }

    /// <summary>Explains why a slot's newest task will not be restarted, or returns null if it will be.</summary>
    public static string? ExplainNoRestart(List<ClusterTask> slot) =>
        slot[^1].Spec?.Restart switch
        {
            { Condition: Condition.None } => "its restart condition is 'none'",
            { Condition: Condition.OnFailure } when slot[^1].ObservedState() == TaskState.Complete =>
                "its restart condition is 'on-failure'",
            { MaxAttempts: > 0 and var max } when (ulong)CountExits(slot) > max => string.Create(
                CultureInfo.InvariantCulture,
                $"the limit is {max} {(max == 1 ? "restart" : "restarts")}"
            ),
            _ => null,
        };

    /// <summary>Determines whether a task terminated without being asked to stop.</summary>
    /// <returns>True if the task completed, failed or was rejected.</returns>
    public static bool TerminatedWithoutStopRequest(ClusterTask task) =>
        task.ObservedState() is TaskState.Complete or TaskState.Failed or TaskState.Rejected;

    private static string NameOf(Service service, ClusterTask task) =>
        string.Create(CultureInfo.InvariantCulture, $"{service.Spec.Annotations?.Name}.{task.Slot}");

    /// <summary>Groups tasks by slot. In a global service, each node counts as a slot.</summary>
    /// <param name="service">The service, or null if unknown.</param>
    /// <param name="tasks">The service's tasks.</param>
    /// <returns>The tasks in each slot, oldest first.</returns>
    public static IEnumerable<List<ClusterTask>> SlotsOf(Service? service, IEnumerable<ClusterTask> tasks) =>
        tasks
            .Where(static t => t.DesiredState < TaskState.Remove)
            .GroupBy(t => (t.Slot, Node: t.HasSlotNumber(service) ? "" : t.NodeId))
            .OrderBy(static g => g.Key.Slot)
            .ThenBy(static g => g.Key.Node, StringComparer.Ordinal)
            .Select(static g =>
                g.OrderBy(TaskTimes.CreatedAt)
                    .ThenByDescending(static t => t.DesiredState)
                    .ThenBy(static t => t.Id, StringComparer.Ordinal)
                    .ToList()
            );

    private static int CountExits(List<ClusterTask> slot) =>
        slot.Count(t => TerminatedWithoutStopRequest(t) && Equals(t.SpecVersion, slot[^1].SpecVersion));
}
