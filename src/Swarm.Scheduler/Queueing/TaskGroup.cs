// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>Pending tasks with the same requirements: the tasks of one service version, or a single task.</summary>
/// <param name="number">The number of the group. It increases with each new group.</param>
internal sealed class TaskGroup(ClusterTask first, long number) : IComparable<TaskGroup>
{
    private readonly long _number = number;
    private readonly int _priority = PlacementLabels.GetPriority(first);
    private readonly SortedSet<PendingTask> _tasks = [];

    // Tasks whose status can have an old reason. So a run that stopped continues without checking all tasks again.
    private readonly Queue<PendingTask> _toReport = new();

    public GroupKey Key { get; } = GroupKey.Of(first);

    /// <summary>The preassigned node of a task. Otherwise empty.</summary>
    public string NodeId { get; } = first.NodeId;

    /// <summary>Whether the next run schedules this group. Otherwise it waits for a change that can help.</summary>
    public bool IsDue { get; set; }

    /// <summary>The reason why the tasks are pending. Null before the first run.</summary>
    public PlacementFailure? Failure { get; private set; }

    /// <summary>
    /// Whether a node has changed since <see cref="Failure"/>, but is still not suitable. Then any plugin can be the reason.
    /// </summary>
    public bool HasOldFailure { get; set; }

    /// <summary>The number of node changes at the time of the explanation in <see cref="Failure"/>.</summary>
    public long ExplainedAt { get; set; }

    public (LinkedListNode<TaskGroup>? ByChange, LinkedListNode<TaskGroup>? ByExplanation) Places { get; set; }

    /// <summary>The creation time of the oldest task.</summary>
    public DateTimeOffset CreatedAt { get; private set; } = PendingTask.CreatedAt(first);

    public int Priority => _priority;

    public int Count => _tasks.Count;

    public bool IsEmpty => _tasks.Count == 0;

    /// <summary>The task with the lowest slot. It represents all tasks of the group. Null if the group is empty.</summary>
    public ClusterTask? First => _tasks.Min?.Task;

    public IEnumerable<PendingTask> Tasks => _tasks;

    /// <summary>
    /// Orders the groups in which a run schedules them: the highest priority first, then tasks with a preassigned node, then the oldest.
    /// </summary>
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

    /// <summary>Adds a task. The group must not be in an ordered collection if the task is older than the group.</summary>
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

    /// <summary>Whether a plugin can be a reason why the group waits.</summary>
    public bool CanBeRejectedBy(string plugin) => HasOldFailure || Failure?.IsCausedBy(plugin) == true;

    /// <summary>Gets a task whose status does not have the current reason yet. Null if there is none.</summary>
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
/// <param name="Version">The service version of the tasks. The default value for a group with a single task.</param>
/// <param name="TaskId">The id of the single task. Otherwise empty.</param>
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

/// <summary>A task that waits for a node, or for the confirmation that it can run on its preassigned node.</summary>
internal sealed class PendingTask(ClusterTask task, TaskGroup group) : IComparable<PendingTask>
{
    public ClusterTask Task { get; set; } = task;

    public TaskGroup Group { get; } = group;

    /// <summary>The last reported reason. The same reason is not reported twice.</summary>
    public string ReportedReason { get; set; } = task.Status?.Err ?? "";

    /// <summary>Whether the task no longer waits.</summary>
    public bool IsRemoved { get; set; }

    /// <summary>Orders the tasks of a group by slot, then by id.</summary>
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

    /// <summary>Gets the creation time of a task. Tasks without a time are the oldest.</summary>
    public static DateTimeOffset CreatedAt(ClusterTask task) => task.Meta?.CreatedAt.ToTime() ?? DateTimeOffset.MinValue;
}
