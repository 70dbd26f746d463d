// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>The tasks of one slot, oldest first. Tasks with the desired state REMOVE are not included.</summary>
internal sealed class SlotTasks
{
    /// <summary>Sorts the tasks of a slot.</summary>
    /// <param name="goal">The desired state of a task that must run: RUNNING, or COMPLETE for a batch job.</param>
    public SlotTasks(IEnumerable<ClusterTask> tasks, TaskState goal = TaskState.Running)
    {
        Goal = goal;
        ClusterTask[] all = [.. tasks];
        All = Array.TrueForAll(all, IsNeeded) ? all : Array.FindAll(all, IsNeeded);
        Array.Sort(All, ByAge);

        // Most slots have one task. Then both lists are the same.
        Predicate<ClusterTask> isRunnable = IsRunnable;
        if (goal == TaskState.Complete)
        {
            isRunnable = IsRunnableInBatchJob;
        }

        Runnable = Array.TrueForAll(All, isRunnable) ? All : Array.FindAll(All, isRunnable);
    }

    /// <summary>The desired state of a task that must run: RUNNING, or COMPLETE for a batch job.</summary>
    public TaskState Goal { get; }

    /// <summary>All tasks of the slot. Do not modify the array.</summary>
    public ClusterTask[] All { get; }

    /// <summary>The tasks that must run now or later. Do not modify the array.</summary>
    public ClusterTask[] Runnable { get; }

    public ClusterTask? Newest => All.Length == 0 ? null : All[^1];

    /// <summary>Compares the age of two tasks by their creation time.</summary>
    /// <remarks>
    /// If the times are equal, a task that runs until its replacement is ready is the oldest. Then a task that must stop is older than a task
    /// that must run. Then the task with the earlier status is older.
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
