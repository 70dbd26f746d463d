// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>Pending tasks with the same requirements: the tasks of one service version, or a single task.</summary>
/// <param name="number">A sequence number that increases with each new group.</param>
internal sealed class TaskGroup(ClusterTask first, long number) : IComparable<TaskGroup>
{
    private readonly long _number = number;
    private readonly int _priority = TaskSettings.GetPriority(first);
    private readonly SortedSet<PendingTask> _tasks = [];

    // Tasks whose reported reason may be stale. Lets an interrupted run resume without rechecking every task.
    private readonly Queue<PendingTask> _toReport = new();

    public GroupKey Key { get; } = GroupKey.Of(first);

    /// <summary>Gets the preassigned node ID, or an empty string if there is none.</summary>
    public string NodeId { get; } = first.NodeId;

    /// <summary>Gets or sets whether the group will be scheduled in the next run, as opposed to waiting for a change.</summary>
    public bool IsDue { get; set; }

    /// <summary>Gets the reason the tasks are pending, or null before the first run.</summary>
    public PlacementFailure? Failure { get; private set; }

    /// <summary>
    /// Gets or sets whether <see cref="Failure"/> is stale because a node changed without becoming suitable. If so, any plugin could be
    /// blocking the group.
    /// </summary>
    public bool HasOldFailure { get; set; }

    /// <summary>Gets or sets the value of the node change counter when <see cref="Failure"/> was computed.</summary>
    public long ExplainedAt { get; set; }

    public (LinkedListNode<TaskGroup>? ByChange, LinkedListNode<TaskGroup>? ByExplanation) Places { get; set; }

    /// <summary>The creation time of the oldest task.</summary>
    public DateTimeOffset CreatedAt { get; private set; } = PendingTask.CreatedAt(first);

    public int Priority => _priority;

    public int Count => _tasks.Count;

    public bool IsEmpty => _tasks.Count == 0;

    /// <summary>Gets the task with the lowest slot, which represents the whole group, or null if the group is empty.</summary>
    public ClusterTask? First => _tasks.Min?.Task;

    public IEnumerable<PendingTask> Tasks => _tasks;

    /// <summary>Compares groups in scheduling order: highest priority first, then preassigned tasks, then oldest.</summary>
    public int CompareTo(TaskGroup? other)
    {
        if (other is null)
        {
            return 1;
        }

        int order = other._priority.CompareTo(_priority);
        order = order != 0 ? order : (NodeId.Length == 0).CompareTo(other.NodeId.Length == 0);
        order = order != 0 ? order : CreatedAt.CompareTo(other.CreatedAt);
        return order != 0 ? order : _number.CompareTo(other._number);
    }

    /// <summary>
    /// Adds a task. A task older than the group changes its sort key, so first remove the group from any sorted collection.
    /// </summary>
    public void Add(PendingTask task)
    {
        _tasks.Add(task);
        _toReport.Enqueue(task);
        DateTimeOffset createdAt = PendingTask.CreatedAt(task.Task);
        CreatedAt = createdAt < CreatedAt ? createdAt : CreatedAt;
    }

    public void Remove(PendingTask task)
    {
        task.IsRemoved = true;
        _tasks.Remove(task);
    }

    /// <summary>Sets the reason why no node is suitable.</summary>
    public void SetFailure(PlacementFailure failure)
    {
        if (Failure is not null && Failure.Text != failure.Text)
        {
            _toReport.Clear();
            foreach (PendingTask task in _tasks)
            {
                _toReport.Enqueue(task);
            }
        }

        Failure = failure;
        HasOldFailure = false;
    }

    /// <summary>Determines whether a plugin might be blocking the group.</summary>
    public bool CanBeRejectedBy(string plugin) => HasOldFailure || Failure?.IsCausedBy(plugin) == true;

    /// <summary>Gets the next task whose status lacks the current reason, or null if there is none.</summary>
    public PendingTask? NextToReport()
    {
        while (_toReport.TryPeek(out PendingTask? task))
        {
            if (!task.IsRemoved && task.ReportedReason != Failure?.Text)
            {
                return task;
            }

            _toReport.Dequeue();
        }

        return null;
    }
}

/// <summary>Identifies a group of pending tasks.</summary>
/// <param name="Version">The tasks' service version, or the default value for a single-task group.</param>
/// <param name="TaskId">The task ID for a single-task group; otherwise, empty.</param>
internal readonly record struct GroupKey(ServiceVersion Version, string TaskId)
{
    /// <summary>Gets the group to which a task belongs.</summary>
    public static GroupKey Of(ClusterTask task) =>
        task.NodeId.Length == 0
        && !TaskDemands.HasLocalVolumes(task)
        && ReplicaCrashes.FindHostToAvoid(task) is null
        && TaskDemands.VersionOf(task) is { } version
            ? new GroupKey(version, "")
            : new GroupKey(default, task.Id);
}

/// <summary>A task waiting for a node or for its preassigned node to be confirmed.</summary>
internal sealed class PendingTask(ClusterTask task, TaskGroup group) : IComparable<PendingTask>
{
    public ClusterTask Task { get; set; } = task;

    public TaskGroup Group { get; } = group;

    /// <summary>Gets or sets the last reported reason, used to suppress duplicate reports.</summary>
    public string ReportedReason { get; set; } = task.Status?.Err ?? "";

    /// <summary>Gets or sets whether the task has left the queue.</summary>
    public bool IsRemoved { get; set; }

    /// <summary>Orders a group's tasks by slot, then by ID.</summary>
    public int CompareTo(PendingTask? other)
    {
        if (other is null)
        {
            return 1;
        }

        if (Task.Slot != other.Task.Slot)
        {
            return Task.Slot.CompareTo(other.Task.Slot);
        }

        return string.CompareOrdinal(Task.Id, other.Task.Id);
    }

    /// <summary>Gets a task's creation time. Tasks without one sort as the oldest.</summary>
    public static DateTimeOffset CreatedAt(ClusterTask task) => task.Meta?.CreatedAt.ToTime() ?? DateTimeOffset.MinValue;
}
