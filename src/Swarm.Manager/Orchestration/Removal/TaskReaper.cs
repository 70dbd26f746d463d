// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Deletes tasks that are no longer needed. Not thread-safe.</summary>
/// <remarks>
/// Deletes stopped tasks whose desired state is REMOVE, orphaned tasks with no service, and each slot's oldest tasks beyond the cluster's
/// history limit. Batch jobs also limit the number of retained runs. A task that caused an update to fail is kept so that users can read
/// its logs. While the managers are low on memory, the history limit is 1.
/// </remarks>
internal sealed class TaskReaper : IController
{
    private readonly OrchestrationOptions _options;
    private readonly WorkQueue<string> _deletable = new();
    private readonly WorkQueue<SlotAddress> _slots = new();
    private long? _limit;

    /// <summary>Creates a task reaper.</summary>
    /// <param name="options">Fallback options for settings the cluster doesn't specify, or null to use the defaults.</param>
    public TaskReaper(OrchestrationOptions? options = null)
    {
        _options = options ?? new OrchestrationOptions();
        _options.Validate();
    }

    public string Name => "reaper";

    public void Initialize(IControllerInitContext context)
    {
        _limit = LimitOf(context.Head);
        context.ForEach<ClusterTask>(task => Enqueue(task, context.Head));
    }

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        if (change.New is ClusterTask task)
        {
            Enqueue(task, head, change.Action == ChangeAction.Create);
        }
        else if (change.New is Service service)
        {
            // The restart attempt limit determines how many tasks a slot retains, and a newly set limit may be lower than the cluster's
            // history limit. A new batch job run makes the oldest run obsolete.
            if (
                change.Old is not Service before
                || MaxAttempts(before) != MaxAttempts(service)
                || before.GetRun() != service.GetRun()
                || BatchJobRuns.GetHistory(before.Spec?.Annotations) != BatchJobRuns.GetHistory(service.Spec?.Annotations)
            )
            {
                EnqueueAll(head.TasksByService(service.Id), head);
            }
            else if (
                HasFailedUpdate(before)
                && before.UpdateStatus.GetFailedTaskId() is { } id
                && id != service.UpdateStatus.GetFailedTaskId()
            )
            {
                EnqueueAll(head.TasksByService(service.Id).Where(t => t.Id == id), head);
            }
        }
        else if (change.Subject is Node node && MayReleaseTasks(change.Old as Node, change.New as Node))
        {
            EnqueueAll(head.TasksByServiceAndNode("", node.Id), head);
        }
        else if (change.New is Cluster)
        {
            long limit = LimitOf(head);
            if (limit != _limit)
            {
                _limit = limit;
                EnqueueAll(head.All<ClusterTask>(), head);
            }
        }
    }

    public bool Reconcile(IControllerContext context)
    {
        while (_deletable.TryPeek(out string? id))
        {
            if (
                context.Head.Get<ClusterTask>(id) is { } task
                && CanDelete(task, context.Head)
                && !context.TryUpdateOrSkip(task, tx => tx.Remove<ClusterTask>(id))
            )
            {
                return true;
            }

            _deletable.TryTake(out _);
        }

        while (_slots.TryPeek(out SlotAddress slot))
        {
            foreach (ClusterTask old in Excess(slot, context.Head))
            {
                if (!context.TryUpdateOrSkip(old, tx => tx.Remove<ClusterTask>(old.Id)))
                {
                    return true;
                }
            }

            _slots.TryTake(out _);
        }

        return false;
    }

    private static bool CanDelete(ClusterTask task, IStoreReader head)
    {
        TaskState state = task.ObservedState();

        // A node that merely misses a workspace's task keeps its files, so it must have seen the request.
        bool isUnconfirmed = state is >= TaskState.Assigned and < TaskState.Remove && TaskSettings.OwnsFiles(task);
        if (isUnconfirmed && ConfirmsRemoval(head.Get<Node>(task.NodeId)))
        {
            return false;
        }

        return task.DesiredState == TaskState.Remove
            ? state is < TaskState.Assigned or >= TaskState.Complete || IsAbandoned(task, head)
            : state == TaskState.Orphaned && (task.ServiceId.Length == 0 || head.Get<Service>(task.ServiceId) is null);
    }

    private static bool ConfirmsRemoval(Node? node) =>
        node?.Description?.Engine?.Labels.ContainsKey(NodeCapabilities.Label(NodeCapabilities.ConfirmsRemoval)) == true;

    private static bool MayReleaseTasks(Node? before, Node? after) =>
        after?.Status?.State == NodeStatus.Types.State.Down || (ConfirmsRemoval(before) && !ConfirmsRemoval(after));

    // The node may never come back. If it does, it removes tasks that are no longer assigned to it, and their addresses and volumes must
    // not be reused until then.
    private static bool IsAbandoned(ClusterTask task, IStoreReader head) =>
        TaskSettings.IsStandalone(task)
        && task.Networks.Count + task.Volumes.Count == 0
        && head.Get<Node>(task.NodeId) is { Status.State: NodeStatus.Types.State.Down };

    private static bool HasFailedUpdate(Service service) =>
        service.UpdateStatus is not null
        && service.UpdateStatus.State is not (UpdateStatus.Types.UpdateState.Updating or UpdateStatus.Types.UpdateState.Completed);

    private static ulong MaxAttempts(Service service) => service.Spec?.Task?.Restart?.MaxAttempts ?? 0;

    private long LimitOf(IStoreReader head) =>
        head.GetByName<Cluster>(SwarmDefaults.ClusterName)?.Spec?.Orchestration?.TaskHistoryRetentionLimit
        ?? _options.TaskHistoryRetentionLimit;

    private void EnqueueAll(IEnumerable<ClusterTask> tasks, IStoreReader head)
    {
        foreach (ClusterTask task in tasks)
        {
            Enqueue(task, head);
        }
    }

    private void Enqueue(ClusterTask task, IStoreReader head, bool isNew = false)
    {
        if (CanDelete(task, head))
        {
            _deletable.Add(task.Id);
        }
        else if (task.ServiceId.Length > 0 && (isNew || task.DesiredState is > TaskState.Running and < TaskState.Remove))
        {
            // The slot key depends on the service mode only for batch jobs.
            SlotKey key = task.JobIteration is null ? SlotKey.Of(task) : SlotKey.Of(task, head.Get<Service>(task.ServiceId));
            _slots.Add(new SlotAddress(task.ServiceId, key));
        }
    }

    private IReadOnlyList<ClusterTask> Excess(SlotAddress address, IStoreReader head)
    {
        if (_limit is not { } limit || head.Get<Service>(address.ServiceId) is not { } service)
        {
            return [];
        }

        if (limit is not (0 or 1) && _options.Admission.Capacity.IsLow)
        {
            limit = 1;
        }

        ulong attempts = MaxAttempts(service);
        if (service.IsBatchJob())
        {
            return BatchJobHistory.FindExcess(service, new SlotTasks(address.Key.GetTasks(service, head)), limit, attempts);
        }

        if (limit < 0)
        {
            return [];
        }

        // Always keep the newest task. It shows whether the slot has finished or is free.
        long keep = attempts > 0 ? (long)Math.Min(attempts, long.MaxValue - 1) + 1 : Math.Max(limit, 1);
        SlotTasks slot = new(address.Key.GetTasks(service, head));
        long excess = slot.All.Length - keep;
        if (excess <= 0)
        {
            return [];
        }

        IEnumerable<ClusterTask> oldest = slot.All.Where(t => t.Id != slot.Newest?.Id && ServiceCompletion.HasStopped(t)).Take((int)excess);
        string? failedId = HasFailedUpdate(service) ? service.UpdateStatus.GetFailedTaskId() : null;
        return [.. oldest.Where(t => t.Id != failedId)];
    }
}
