// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Tests;

/// <summary>Finds objects that the managers should have deleted. This type is thread-safe.</summary>
internal static class ClusterLeftovers
{
    // The default length of a service's revision history.
    private const int MaxRevisions = 10;

    /// <summary>
    /// Finds the first leaked object: a task or spec revision that belongs to a removed service or exceeds the history limits, or a task
    /// from an old batch job run.
    /// </summary>
    /// <param name="state">
    /// The cluster state. The controllers must be idle so that cleanup has finished, and the managers must use the default revision history
    /// limit.
    /// </param>
    /// <returns>A one-line description of the object, or null if there is none.</returns>
    public static string? Find(IStoreReader state)
    {
        ArgumentNullException.ThrowIfNull(state);
        long limit = state.GetByName<Cluster>(SwarmDefaults.ClusterName)?.Spec?.Orchestration?.TaskHistoryRetentionLimit
            ?? SwarmDefaults.TaskHistoryRetentionLimit;
        IEnumerable<IGrouping<string, ClusterTask>> tasksByService = state
            .All<ClusterTask>()
            .Where(static t => t.ServiceId.Length > 0)
            .GroupBy(static t => t.ServiceId, StringComparer.Ordinal);
        foreach (IGrouping<string, ClusterTask> tasks in tasksByService)
        {
            string? found;
            if (state.Get<Service>(tasks.Key) is not { } service)
            {
                found = FindTaskWithoutService(tasks);
            }
            else if (limit < 0)
            {
                found = null;
            }
            else if (service.IsBatchJob())
            {
                found = FindOldRun(service, tasks, limit);
            }
            else
            {
                found = FindOldTask(service, tasks, limit);
            }

            if (found is not null)
            {
                return found;
            }
        }

        ClusterTask? removed = state.TasksByService("").FirstOrDefault(static t => t.DesiredState == TaskState.Remove && HasStopped(t));
        return removed is null ? FindOldSpec(state) : $"task {removed.Id} was removed and has stopped, but is still stored";
    }

    // A removed service's tasks are retained until their nodes have stopped them.
    private static string? FindTaskWithoutService(IEnumerable<ClusterTask> tasks)
    {
        ClusterTask? left = tasks.FirstOrDefault(static t => t.DesiredState < TaskState.Remove || HasStopped(t));
        return left is null ? null : $"service {left.ServiceId} was removed, but its task {left.Id} is still {left.ObservedState()}";
    }

    private static string? FindOldTask(Service service, IEnumerable<ClusterTask> tasks, long limit)
    {
        // The managers need the history to count the restart attempts.
        ulong attempts = service.Spec.Task?.Restart?.MaxAttempts ?? 0;
        ulong keep = attempts > 0 ? attempts + 1 : (ulong)Math.Max(limit, 1);
        IEnumerable<IGrouping<(ulong, string), ClusterTask>> tasksBySlot = tasks
            .Where(t => t.DesiredState < TaskState.Remove && t.Id != service.UpdateStatus.GetFailedTaskId())
            .GroupBy(static t => (t.Slot, t.Slot == 0 ? t.NodeId : ""));
        foreach (IGrouping<(ulong, string), ClusterTask> slot in tasksBySlot)
        {
            // The newest task is always retained, as are tasks that haven't stopped.
            int stopped = slot.Count(static t => t.DesiredState > TaskState.Running && HasStopped(t));
            if ((ulong)slot.Count() > keep && stopped > 1)
            {
                return $"slot {slot.Key} of service {service.Spec.Annotations?.Name} has {slot.Count()} tasks, but should keep only {keep}";
            }
        }

        return null;
    }

    private static string? FindOldRun(Service batchJob, IEnumerable<ClusterTask> tasks, long limit)
    {
        ulong runs = (ulong)(BatchJobRuns.GetHistory(batchJob.Spec.Annotations) ?? Math.Max(limit, 1));
        ClusterTask? old = tasks.FirstOrDefault(t => t.GetRun() + runs <= batchJob.GetRun() && HasStopped(t));
        return old is null
            ? null
            : $"batch job {batchJob.Spec.Annotations?.Name} has a task from run {old.GetRun()}, "
                + $"but should keep only {runs} runs up to run {batchJob.GetRun()}";
    }

    private static string? FindOldSpec(IStoreReader state)
    {
        IEnumerable<IGrouping<string, Resource>> revisionsByService = state
            .ResourcesByKind(ServiceRevisions.Kind)
            .GroupBy(static r => ServiceRevisions.GetServiceId(r) ?? "", StringComparer.Ordinal);
        foreach (IGrouping<string, Resource> revisions in revisionsByService)
        {
            if (state.Get<Service>(revisions.Key) is null)
            {
                return $"service {revisions.Key} was removed, but {revisions.Count()} of its earlier specs remain";
            }

            if (revisions.Count() > MaxRevisions)
            {
                return $"service {revisions.Key} has {revisions.Count()} specs in its history, but should keep only {MaxRevisions}";
            }
        }

        return null;
    }

    private static bool HasStopped(ClusterTask task) => task.ObservedState() is < TaskState.Assigned or >= TaskState.Complete;
}
