// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Runtime.ExceptionServices;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler.Internal;

namespace Swarm.Scheduler;

/// <summary>
/// The scheduler, implemented as a deterministic state machine. Report every node and task change, then call <see cref="Run"/>.
/// </summary>
/// <remarks>
/// <see cref="Run"/> produces decisions for the pending tasks. A rejected task is retried only after a change that could unblock it. To
/// rebuild the queue, report all nodes and then all tasks. The queue keeps the objects you report and compares them with later versions, so
/// never modify them: report a changed copy instead. This type is not thread-safe.
/// </remarks>
public sealed class PlacementQueue
{
    // Refreshing a pending reason checks every node. Above this size, refreshes are throttled to keep their cost per second constant.
    private const int MaxNodesWithoutDelay = 100;
    private static readonly TimeSpan RefreshDelayPerNode = TimeSpan.FromMicroseconds(200);

    private readonly PlacementOptions _options;
    private readonly TaskPlacer _placer;
    private readonly PendingGroups _pending = new();
    private readonly PriorityHolds _holds;
    private readonly SortedDictionary<string, NodeChangeKinds> _changed = new(StringComparer.Ordinal);

    // For the current run, the only nodes worth rechecking for each group.
    private readonly Dictionary<TaskGroup, List<NodeInfo>> _onlyNodes = [];
    private int _refreshesLeft;
    private bool _hasDataChanged;

    /// <summary>Creates an empty queue.</summary>
    /// <param name="options">The options and plugins, or null to use the defaults.</param>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    public PlacementQueue(PlacementOptions? options = null)
    {
        _options = options ?? new PlacementOptions();
        Nodes = new NodeSet(_options);
        _placer = new TaskPlacer(Nodes);
        _holds = new PriorityHolds(_placer, _pending);
    }

    /// <summary>Gets the nodes and their free resources. Report changes to the queue instead of modifying this set.</summary>
    public NodeSet Nodes { get; }

    /// <summary>Gets the number of tasks waiting for a node or for their preassigned node to be confirmed.</summary>
    public int PendingTasks => _pending.TaskCount;

    /// <summary>Gets or sets the reader that gives plugins access to stored objects.</summary>
    /// <value>The reader, or null (the default) if there are no objects.</value>
    public IObjectReader? Objects
    {
        get => _placer.Objects;
        set => _placer.Objects = value;
    }

    /// <summary>
    /// Gets the earliest time at which <see cref="Run"/> will refresh stale pending reasons, or null if no refresh is deferred.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public DateTimeOffset? NextRefresh { get; private set; }

    private bool DelaysRefresh => Nodes.Count > MaxNodesWithoutDelay;

    /// <summary>Gets the reason why a task is pending.</summary>
    /// <param name="taskId">The task ID.</param>
    /// <returns>The reason, or null if the task is not pending or has not been evaluated yet.</returns>
    public PlacementFailure? ReasonFor(string taskId) => _pending.GroupOf(taskId)?.Failure;

    /// <summary>Reports a new or changed node.</summary>
    /// <param name="node">
    /// The new version of the node. Do not modify it after the call: if you report the same instance again, the queue sees no change and
    /// does not retry pending tasks.
    /// </param>
    /// <exception cref="ArgumentException">The node has no ID.</exception>
    public void NodeChanged(Node node)
    {
        ArgumentNullException.ThrowIfNull(node);
        if (node.Id.Length == 0)
        {
            throw new ArgumentException("The node has no ID. Set Node.Id to a unique value.", nameof(node));
        }

        NodeChange change = Nodes.AddOrUpdateNode(node);
        if (change.Kinds != NodeChangeKinds.None)
        {
            AddChange(change);
            _pending.Waiting.NodeChanged();
        }
    }

    /// <summary>Reports that a node was removed.</summary>
    /// <param name="nodeId">The node ID.</param>
    public void NodeRemoved(string nodeId)
    {
        if (Nodes.RemoveNode(nodeId))
        {
            AddChange(
                new NodeChange
                {
                    NodeId = nodeId,
                    Kinds = NodeChangeKinds.None,
                    ServiceId = "",
                }
            );
            _pending.Waiting.NodeChanged();
        }
    }

    /// <summary>
    /// Reports a new or changed task. The task is queued if it is PENDING and its desired state is not past COMPLETE. It holds node
    /// resources from ASSIGNED until it has stopped. A task without a status counts as NEW and is not queued.
    /// </summary>
    /// <param name="task">The new version of the task. Do not modify it after the call.</param>
    /// <param name="now">The current time, also used for failures that have no timestamp.</param>
    public void TaskChanged(ClusterTask task, DateTimeOffset now)
    {
        ArgumentNullException.ThrowIfNull(task);
        AddChange(Nodes.AddOrUpdateTask(task, now));
        if (task.ObservedState() == TaskState.Pending && task.DesiredState <= TaskState.Complete)
        {
            _pending.AddOrUpdate(task);
        }
        else
        {
            _pending.Remove(task.Id);
        }
    }

    /// <summary>Reports a new or changed cluster volume. Also report it with <see cref="ObjectChanged"/>.</summary>
    /// <param name="volume">The new version of the volume.</param>
    public void VolumeChanged(Volume volume) => Nodes.AddOrUpdateVolume(volume);

    /// <summary>Reports that a cluster volume was removed.</summary>
    /// <param name="volumeId">The volume ID.</param>
    public void VolumeRemoved(string volumeId) => Nodes.RemoveVolume(volumeId);

    /// <summary>Reports that a task was removed.</summary>
    /// <param name="taskId">The task ID.</param>
    public void TaskRemoved(string taskId)
    {
        AddChange(Nodes.RemoveTask(taskId));
        _pending.Remove(taskId);
    }

    /// <summary>Passes an object change to the plugins' queueing hints. For a node or task, call the type-specific method first.</summary>
    /// <remarks>If a hint throws, the exception is rethrown after all waiting tasks have been checked.</remarks>
    /// <param name="old">The object before the change, or null if it was created.</param>
    /// <param name="now">The object after the change, or null if it was removed.</param>
    public void ObjectChanged(IStoreObject? old, IStoreObject? now)
    {
        _hasDataChanged |= _pending.Waiting.Count > 0 && CanFreeData(old, now);
        ILookup<Type, (IFilterPlugin Plugin, QueueingHint Hint)> hints = _placer.Plugins.ObjectHints;
        if (hints.Count > 0 && (now ?? old)?.GetType() is { } type && hints.Contains(type))
        {
            FindUnblockedGroups(hints[type], old, now);
        }
    }

    /// <summary>
    /// Schedules the tasks that are due, highest <see cref="TaskSettings.PriorityLabel"/> first. Within a priority, preassigned tasks go
    /// first, followed by the oldest. A task that is waiting for others to finish holds capacity on one node, so that lower-priority tasks
    /// cannot take it.
    /// </summary>
    /// <remarks>
    /// In clusters of more than 100 nodes, refreshing pending reasons after a node change is deferred by 1 second per 5,000 nodes.
    /// Placement itself is not delayed.
    /// </remarks>
    /// <param name="commit">
    /// Called with each placement or new pending reason. It may report the resulting changes to the queue immediately or later, but must
    /// not call <see cref="Run"/>.
    /// </param>
    /// <param name="trySkip">
    /// Called with a task and the exception when scheduling its group throws. Return true to skip that group until its tasks change. If the
    /// callback is null or returns false, the exception propagates.
    /// </param>
    /// <returns>True if work remains, because <paramref name="commit"/> stopped the run or more pending reasons need refreshing.</returns>
    public bool Run(DateTimeOffset now, Func<PlacementDecision, PlacementResult> commit, Func<ClusterTask, Exception, bool>? trySkip = null)
    {
        ArgumentNullException.ThrowIfNull(commit);
        if (Nodes.Networks.TakeFreedNetworks())
        {
            // An emptied network is open to any kind of node again, so recheck all nodes, not just the changed ones.
            RetryRejectedBy(NetworkReachFilter.PluginName);
        }

        if (Nodes.Volumes.TakeFreedVolumes())
        {
            // A released volume may now be usable on a different node.
            RetryRejectedBy(ClusterVolumeFilter.PluginName);
        }

        if (_hasDataChanged)
        {
            _hasDataChanged = false;
            _pending.Waiting.All.Where(static g => TaskDemands.HasLocalVolumes(g.First!)).ToList().ForEach(_pending.SetDue);
        }

        _onlyNodes.Clear();
        _holds.Review(_changed.Keys, trySkip);
        _holds.RetryBlocked();
        FindUnblockedGroups(trySkip);
        while (_pending.FirstDue is { } group)
        {
            if (!RunOrSkip(group, now, commit, trySkip))
            {
                return true;
            }
        }

        return Refresh(now, commit, trySkip);
    }

    /// <summary>Refreshes stale pending reasons. Returns true if another run is needed.</summary>
    private bool Refresh(DateTimeOffset now, Func<PlacementDecision, PlacementResult> commit, Func<ClusterTask, Exception, bool>? trySkip)
    {
        if (!DelaysRefresh || now >= NextRefresh)
        {
            // Bound the pass so that it finishes even if nodes change before every run.
            _refreshesLeft = _pending.Waiting.Count;
            NextRefresh = null;
        }

        for (int i = 0; i < _options.RefreshesPerRun && _refreshesLeft > 0 && _pending.Waiting.Outdated is { } group; i++, _refreshesLeft--)
        {
            // Groups unblocked by a released hold must be scheduled before any lower-priority group.
            if (!RunOrSkip(group, now, commit, trySkip) || _pending.FirstDue is not null)
            {
                return true;
            }
        }

        if (_pending.Waiting.Outdated is null)
        {
            _refreshesLeft = 0;
            NextRefresh = null;
            return false;
        }

        if (!DelaysRefresh || _refreshesLeft > 0)
        {
            return true;
        }

        NextRefresh ??= now + (RefreshDelayPerNode * Nodes.Count);
        return false;
    }

    // Matches the non-node changes that can affect DataAffinity.
    private static bool CanFreeData(IStoreObject? old, IStoreObject? now) =>
        old switch
        {
            Resource resource => resource.Kind is DataLocationRecords.Kind or VolumeLockRecords.Kind or VolumeLockRecords.OperationKind,
            Service service => LocalVolumes.GetSources(service.Spec?.Task).Count + LocalVolumes.GetReadSources(service.Spec?.Task).Count
                > 0,
            ClusterTask task => task.HoldsResources()
                && (now as ClusterTask)?.HoldsResources() != true
                && TaskDemands.HasLocalVolumes(task),
            _ => false,
        };

    /// <summary>Makes the next <see cref="Run"/> retry the tasks that a plugin rejected or failed on.</summary>
    /// <param name="plugin">The plugin's <see cref="IPlacementPlugin.Name"/>. An unknown name is harmless.</param>
    public void RetryRejectedBy(string plugin)
    {
        foreach (TaskGroup group in _pending.Waiting.All.Where(g => g.CanBeRejectedBy(plugin)).ToList())
        {
            _pending.SetDue(group);
        }
    }

    // Kept separate so that ObjectChanged does not allocate a closure on every call for this rare path.
    private void FindUnblockedGroups(IEnumerable<(IFilterPlugin Plugin, QueueingHint Hint)> hints, IStoreObject? old, IStoreObject? now)
    {
        bool CanHelp(TaskGroup group) => hints.Any(h => _placer.Plugins.CanUnblock(h.Plugin, h.Hint, group, old, now));
        ExceptionDispatchInfo? error = null;
        foreach (TaskGroup group in _pending.Waiting.All.ToList())
        {
            try
            {
                if (CanHelp(group))
                {
                    _pending.SetDue(group);
                }
            }
            catch (Exception e)
            {
                error ??= ExceptionDispatchInfo.Capture(e);
            }
        }

        error?.Throw();
    }

    private void AddChange(NodeChange change)
    {
        if (change.NodeId.Length > 0)
        {
            _changed[change.NodeId] = _changed.GetValueOrDefault(change.NodeId) | change.Kinds;
        }
    }

    /// <summary>Finds the waiting groups that node changes may have unblocked, and marks them as due.</summary>
    /// <remarks>
    /// A preassigned task is retried after any change to its node. Other tasks are retried if the change affects a filter that rejected
    /// them and the node is now suitable.
    /// </remarks>
    private void FindUnblockedGroups(Func<ClusterTask, Exception, bool>? trySkip)
    {
        if (_changed.Count == 0)
        {
            return;
        }

        List<TaskGroup> helped = [.. _changed.Keys.SelectMany(id => _pending.Waiting.WaitingFor(id))];
        List<TaskGroup> skipped = [];

        // A stale pending reason may not list every filter that currently rejects the group.
        bool canAllHelp = DelaysRefresh && _pending.Waiting.Outdated is not null;
        foreach ((NodeChangeKinds remedies, LinkedList<TaskGroup> groups) in _pending.Waiting.ByRemedies)
        {
            if (groups.Count == 0 || FindChangedNodes(canAllHelp ? NodeChangeKinds.All : remedies) is not { Count: > 0 } nodes)
            {
                continue;
            }

            foreach (TaskGroup group in groups)
            {
                try
                {
                    if (_placer.FitsAny(group.First!, nodes))
                    {
                        helped.Add(group);

                        // Spread preferences need task counts from every node, unless there is only one candidate.
                        if (DelaysRefresh && (nodes.Count == 1 || PreferenceTree.LabelsOf(group.First!).Length == 0))
                        {
                            _onlyNodes[group] = nodes;
                        }
                    }
                    else
                    {
                        group.HasOldFailure = true;
                    }
                }
                catch (Exception e) when (trySkip?.Invoke(group.First!, e) == true)
                {
                    skipped.Add(group);
                }
            }
        }

        helped.ForEach(_pending.SetDue);
        skipped.ForEach(_pending.Remove);
        _changed.Clear();
    }

    private List<NodeInfo> FindChangedNodes(NodeChangeKinds kinds)
    {
        var nodes = new List<NodeInfo>();
        foreach ((string nodeId, NodeChangeKinds changes) in _changed)
        {
            if ((changes & kinds) != NodeChangeKinds.None && Nodes.TryGetNode(nodeId, out NodeInfo? node))
            {
                nodes.Add(node);
            }
        }

        return nodes;
    }

    private bool RunOrSkip(
        TaskGroup group,
        DateTimeOffset now,
        Func<PlacementDecision, PlacementResult> commit,
        Func<ClusterTask, Exception, bool>? trySkip
    )
    {
        ClusterTask first = group.First!;
        _holds.PlanAbove(group.Priority, trySkip);
        _holds.Release(group);
        if (_holds.RetryBlocked())
        {
            // The released nodes are candidates too, even though they have not changed.
            _onlyNodes.Clear();
        }

        try
        {
            return RunGroup(group, now, commit);
        }
        catch (Exception e) when (trySkip?.Invoke(first, e) == true)
        {
            _pending.Remove(group);
            return true;
        }
    }

    /// <summary>Schedules one group. Returns false if the next run must resume it.</summary>
    private bool RunGroup(TaskGroup group, DateTimeOffset now, Func<PlacementDecision, PlacementResult> commit)
    {
        bool stopped = false;
        PlacementResult Commit(PlacementDecision decision)
        {
            PlacementResult result = commit(decision);
            stopped = result == PlacementResult.Stop;
            if (!stopped)
            {
                _pending.Remove(decision.Task.Id);
            }

            return result;
        }

        _onlyNodes.Remove(group, out List<NodeInfo>? only);
        PlacementFailure? failure =
            group.NodeId.Length > 0 ? Confirm(group, now, Commit) : _placer.Place(() => group.First, now, Commit, only);
        if (only is not null && !stopped && !group.IsEmpty)
        {
            _pending.SetWaiting(group, isExplained: false);
        }

        return !stopped && (failure is null || ReportFailure(group, failure, commit));
    }

    private PlacementFailure? Confirm(TaskGroup group, DateTimeOffset now, Func<PlacementDecision, PlacementResult> commit)
    {
        PlacementDecision decision = _placer.Check(group.First!);
        if (decision.Failure is null && commit(decision) == PlacementResult.Applied)
        {
            _placer.RecordPlacement(decision, now);
        }

        return decision.Failure;
    }

    private bool ReportFailure(TaskGroup group, PlacementFailure failure, Func<PlacementDecision, PlacementResult> commit)
    {
        group.SetFailure(failure);
        while (group.NextToReport() is { } pending)
        {
            switch (commit(PlacementDecision.None(pending.Task, failure)))
            {
                case PlacementResult.Stop:
                    return false;
                case PlacementResult.Applied:
                    pending.ReportedReason = failure.Text;
                    break;
                default:
                    _pending.Remove(pending.Task.Id);
                    break;
            }
        }

        if (!group.IsEmpty)
        {
            _pending.SetWaiting(group);
        }

        return true;
    }
}
