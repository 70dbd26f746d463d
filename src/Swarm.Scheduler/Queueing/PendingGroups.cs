// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;

namespace Swarm.Scheduler;

/// <summary>
/// Groups pending tasks by their requirements. Each group is either due for scheduling or waiting for a change that could unblock it.
/// </summary>
internal sealed class PendingGroups
{
    private readonly Dictionary<string, PendingTask> _tasks = new(StringComparer.Ordinal);
    private readonly Dictionary<GroupKey, TaskGroup> _groups = [];
    private readonly SortedSet<TaskGroup> _due = [];
    private long _groupNumber;

    /// <summary>The number of tasks.</summary>
    public int TaskCount => _tasks.Count;

    /// <summary>Gets the next group to schedule, or null if none is due.</summary>
    public TaskGroup? FirstDue => _due.Min;

    public WaitingGroups Waiting { get; } = new();

    /// <summary>Gets a task's group, or null if the task is not pending.</summary>
    public TaskGroup? GroupOf(string taskId) => _tasks.GetValueOrDefault(taskId)?.Group;

    /// <summary>Adds or updates a task. A new task makes its group due.</summary>
    public void AddOrUpdate(ClusterTask task)
    {
        GroupKey key = GroupKey.Of(task);
        if (_tasks.TryGetValue(task.Id, out PendingTask? pending))
        {
            if (pending.Group.Key == key && TaskDemands.HaveSameDemands(pending.Task, task))
            {
                pending.Task = task;
                return;
            }

            Remove(task.Id);
        }

        if (!_groups.TryGetValue(key, out TaskGroup? group))
        {
            _groupNumber++;
            group = new TaskGroup(task, _groupNumber);
            _groups.Add(key, group);
        }

        pending = new PendingTask(task, group);
        _tasks.Add(task.Id, pending);
        if (group.IsDue && PendingTask.CreatedAt(task) >= group.CreatedAt)
        {
            group.Add(pending);
            return;
        }

        // Requeue the group, because an older task changes its sort key.
        RemoveFromQueues(group);
        group.Add(pending);
        SetDue(group);
    }

    public void Remove(string taskId)
    {
        if (!_tasks.Remove(taskId, out PendingTask? pending))
        {
            return;
        }

        pending.Group.Remove(pending);
        if (pending.Group.IsEmpty)
        {
            RemoveFromQueues(pending.Group);
            _groups.Remove(pending.Group.Key);
        }
    }

    public void Remove(TaskGroup group)
    {
        foreach (PendingTask pending in group.Tasks.ToArray())
        {
            Remove(pending.Task.Id);
        }
    }

    public void SetDue(TaskGroup group)
    {
        RemoveFromQueues(group);
        group.IsDue = true;
        _due.Add(group);
    }

    /// <summary>Moves a group that has no suitable node to the waiting set.</summary>
    /// <param name="isExplained">False if the group's pending reason is stale.</param>
    public void SetWaiting(TaskGroup group, bool isExplained = true)
    {
        RemoveFromQueues(group);
        Waiting.Add(group, isExplained);
    }

    private void RemoveFromQueues(TaskGroup group)
    {
        if (group.IsDue)
        {
            _due.Remove(group);
            group.IsDue = false;
        }
        else
        {
            Waiting.Remove(group);
        }
    }
}
