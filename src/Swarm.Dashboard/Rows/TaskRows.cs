// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Dashboard.Contract;

namespace Swarm.Dashboard.Rows;

/// <summary>Builds task rows.</summary>
internal static class TaskRows
{
    /// <summary>Creates rows for a service's current tasks, omitting earlier tasks in each slot.</summary>
    /// <param name="service">The service, or null if it was removed or the tasks have none.</param>
    /// <param name="tasks">All of the service's tasks.</param>
    public static IEnumerable<TaskRow> Create(Service? service, IReadOnlyCollection<ClusterTask> tasks)
    {
        foreach (IGrouping<(ulong, string), ClusterTask> group in tasks.GroupBy(t => SlotOf(t, service)))
        {
            ClusterTask[] slot = [.. group];
            ClusterTask[] current = [.. slot.Where(IsCurrent)];
            if (current.Length == 0 && FindFinal(service, slot) is { } final)
            {
                current = [final];
            }

            foreach (ClusterTask task in current)
            {
                yield return Create(task, slot) with
                {
                    IsCanary = IsCanary(task, service),
                    Work = FindOtherWork(task, service),
                };
            }
        }
    }

    private static TaskRow Create(ClusterTask task, ClusterTask[] slot) =>
        new(task.Id, RowText.Of(task.ObservedState()))
        {
            Service = RowText.OrNull(task.ServiceId),
            Kind = TaskSettings.IsStandalone(task) ? RowText.OrNull(task.ServiceAnnotations.Name) : null,
            Node = RowText.OrNull(task.NodeId),
            Slot = task.Slot,
            IsStopping = task.DesiredState > TaskState.Complete && !task.ObservedState().IsTerminal(),
            Since = task.Status?.Timestamp.ToTime(),
            Restarts = task.GetRestarts(),
            Reason = RowText.OrNull(ReasonOf(task, slot)),
        };

    // Global services have one slot per node. A task without a service gets a slot to itself.
    private static (ulong, string) SlotOf(ClusterTask task, Service? service)
    {
        if (task.ServiceId.Length == 0)
        {
            return (task.Slot, task.Id);
        }

        return (task.Slot, task.HasSlotNumber(service) ? "" : task.NodeId);
    }

    private static string? FindOtherWork(ClusterTask task, Service? service)
    {
        if (service is null || task.SpecVersion?.Equals(service.SpecVersion) == true)
        {
            return null;
        }

        string work = task.Spec.GetWorkName();
        return work == (service.Spec?.Task).GetWorkName() ? null : work;
    }

    private static bool IsCanary(ClusterTask task, Service? service) =>
        service is not null && service.HasActiveCanaries() && SpecNormalizer.HasSameWork(task.Spec, service.Spec.Task);

    // Finished runs are kept for their results, and would crowd out the tasks that are using a node.
    private static bool IsCurrent(ClusterTask task) =>
        !task.ObservedState().IsTerminal() || (task.DesiredState <= TaskState.Complete && !TaskSettings.IsStandalone(task));

    // If the restart policy left a slot without a current task, show its last one, unless the slot was scaled away or the task belongs to
    // an earlier batch job run.
    private static ClusterTask? FindFinal(Service? service, ClusterTask[] slot)
    {
        ClusterTask newest = slot.MaxBy(static t => (t.Meta?.CreatedAt.ToTime() ?? DateTimeOffset.MinValue, t.Id))!;
        bool endedByItself = newest.ObservedState() is TaskState.Complete or TaskState.Failed or TaskState.Rejected;
        return
            service is not null
            && endedByItself
            && newest.DesiredState < TaskState.Remove
            && !(newest.Slot > service.Spec.Replicated?.Replicas)
            && (!service.IsBatchJob() || newest.GetRun() == service.GetRun())
            ? newest
            : null;
    }

    // In a crash loop the current task is always new and has no error yet, so fall back to its predecessor's.
    private static string ReasonOf(ClusterTask task, ClusterTask[] slot)
    {
        string own = ApiHints.Remove(task.GetProblem());
        if (own.Length > 0 || task.ObservedState() >= TaskState.Running || task.DesiredState > TaskState.Complete)
        {
            return own;
        }

        if (task.GetPreviousError(slot) is { Length: > 0 } previous)
        {
            return "previous task: " + previous;
        }

        return "";
    }
}
