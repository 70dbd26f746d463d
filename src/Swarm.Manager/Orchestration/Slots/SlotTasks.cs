// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>The tasks in a slot, oldest first, excluding those whose desired state is REMOVE.</summary>
internal sealed class SlotTasks
{
    /// <summary>Filters and sorts a slot's tasks.</summary>
    /// <param name="goal">The desired state for active tasks: RUNNING, or COMPLETE for a batch job.</param>
    public SlotTasks(IEnumerable<ClusterTask> tasks, TaskState goal = TaskState.Running)
    {
        Goal = goal;
        ClusterTask[] all = [.. tasks];
        All = Array.TrueForAll(all, IsNeeded) ? all : Array.FindAll(all, IsNeeded);
        Array.Sort(All, ByAge);

        // Most slots hold a single task, in which case both lists can share one array.
        Predicate<ClusterTask> isRunnable = IsRunnable;
        if (goal == TaskState.Complete)
        {
            isRunnable = IsRunnableInBatchJob;
        }

        Runnable = Array.TrueForAll(All, isRunnable) ? All : Array.FindAll(All, isRunnable);
    }

    /// <summary>The desired state for active tasks: RUNNING, or COMPLETE for a batch job.</summary>
    public TaskState Goal { get; }

    /// <summary>All tasks in the slot. Do not modify the array.</summary>
    public ClusterTask[] All { get; }

    /// <summary>The tasks that should be running or are waiting to start. Do not modify the array.</summary>
    public ClusterTask[] Runnable { get; }

    public ClusterTask? Newest => All.Length == 0 ? null : All[^1];

    /// <summary>Compares two tasks by creation time.</summary>
    /// <remarks>
    /// Ties are broken by putting tasks that are being replaced first, then tasks that have been told to stop, then by status timestamp.
    /// </remarks>
    public static int ByAge(ClusterTask a, ClusterTask b)
    {
        int order = a.GetOrder().CompareTo(b.GetOrder());
        order = order != 0 ? order : b.IsBeingReplaced().CompareTo(a.IsBeingReplaced());
        order = order != 0 ? order : (b.DesiredState > TaskState.Complete).CompareTo(a.DesiredState > TaskState.Complete);
        order = order != 0 ? order : a.StatusAt().CompareTo(b.StatusAt());
        return order != 0 ? order : string.CompareOrdinal(a.Id, b.Id);
    }

    /// <summary>Gets the tasks that belong to one run of a batch job.</summary>
    public SlotTasks OfRun(ulong run) =>
        Array.TrueForAll(All, t => t.GetRun() == run) ? this : new(All.Where(t => t.GetRun() == run), Goal);

    private static bool IsNeeded(ClusterTask task) => task.DesiredState < TaskState.Remove;

    private static bool IsRunnable(ClusterTask task) => task.DesiredState <= TaskState.Running;

    private static bool IsRunnableInBatchJob(ClusterTask task) => task.DesiredState <= TaskState.Complete;
}
