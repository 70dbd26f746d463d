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
/// The complete scheduler, as a deterministic state machine. Report all changes of nodes and tasks, then call <see cref="Run"/>.
/// </summary>
/// <remarks>
/// <see cref="Run"/> returns decisions for the pending tasks. A rejected task is tried again only after a change that can help it. To
/// rebuild the queue, report all nodes first, then all tasks. Not thread-safe.
/// </remarks>
public sealed class PlacementQueue
{
    // A new explanation checks all nodes. With more nodes, it waits for a delay, so that its cost per second stays the same.
    private const int MaxNodesWithoutDelay = 100;
    private static readonly TimeSpan RefreshDelayPerNode = TimeSpan.FromMicroseconds(200);

    private readonly PlacementOptions _options;
    private readonly TaskPlacer _placer;
    private readonly PendingGroups _pending = new();
    private readonly PriorityHolds _holds;
    private readonly SortedDictionary<string, NodeChangeKinds> _changed = new(StringComparer.Ordinal);

    // In the current run, only these nodes can be suitable for a group.
    private readonly Dictionary<TaskGroup, List<NodeInfo>> _onlyNodes = [];
    private int _refreshesLeft;
    private bool _hasDataChanged;

    /// <summary>Creates an empty queue.</summary>
    /// <param name="options">The options, with the plugins. Null means the defaults.</param>
    /// <exception cref="ArgumentException">An option is out of its range.</exception>
    public PlacementQueue(PlacementOptions? options = null)
    {
        _options = options ?? new PlacementOptions();
        Nodes = new NodeSet(_options);
        _placer = new TaskPlacer(Nodes);
        _holds = new PriorityHolds(_placer, _pending);
    }

    /// <summary>Gets the nodes and their free resources. Do not modify this set: report changes to the queue.</summary>
    public NodeSet Nodes { get; }

    /// <summary>Gets the number of tasks that wait for a node, or for the confirmation of their preassigned node.</summary>
    public int PendingTasks => _pending.TaskCount;

    /// <summary>Gets or sets the reader of the stored objects that plugins need.</summary>
    /// <value>Default null: there are no objects.</value>
    public IObjectReader? Objects
    {
        get => _placer.Objects;
        set => _placer.Objects = value;
    }

    /// <summary>Gets the time from which <see cref="Run"/> updates the old explanations. Null if no update is delayed.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public DateTimeOffset? NextRefresh { get; private set; }

    private bool DelaysRefresh => Nodes.Count > MaxNodesWithoutDelay;

    /// <summary>Gets the reason why a task is pending.</summary>
    /// <param name="taskId">The id of the task.</param>
    /// <returns>The reason. Null if the task is not pending or was not tried yet.</returns>
    public PlacementFailure? ReasonFor(string taskId) => _pending.GroupOf(taskId)?.Failure;

    /// <summary>Reports a new or changed node.</summary>
    /// <param name="node">The new version of the node.</param>
    public void NodeChanged(Node node)
    {
        NodeChange change = Nodes.AddOrUpdateNode(node);
        if (change.Kinds != NodeChangeKinds.None)
        {
            AddChange(change);
            _pending.Waiting.NodeChanged();
        }
    }

    /// <summary>Reports that a node was removed.</summary>
    /// <param name="nodeId">The id of the node.</param>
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
    /// Reports a new or changed task. The queue schedules the task if it is PENDING and its desired state is not above COMPLETE. The task
    /// uses resources of its node from ASSIGNED until its work has ended.
    /// </summary>
    /// <param name="task">The new version of the task.</param>
    /// <param name="now">The current time. It is also the time of a failure that has no time.</param>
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
    /// <param name="volumeId">The id of the volume.</param>
    public void VolumeRemoved(string volumeId) => Nodes.RemoveVolume(volumeId);

    /// <summary>Reports that a task was removed.</summary>
    /// <param name="taskId">The id of the task.</param>
    public void TaskRemoved(string taskId)
    {
        AddChange(Nodes.RemoveTask(taskId));
        _pending.Remove(taskId);
    }

    /// <summary>
    /// Reports a change of any object to the queueing hints of the plugins. If the object is a node or a task, report it with the other
    /// methods first.
    /// </summary>
    /// <remarks>If a hint throws an exception, the caller receives it after all waiting tasks were checked.</remarks>
    /// <param name="old">The object before the change. Null if it is new.</param>
    /// <param name="now">The object after the change. Null if it was removed.</param>
    public void ObjectChanged(IStoreObject? old, IStoreObject? now)
    {
        _hasDataChanged |= _pending.Waiting.Count > 0 && CanFreeData(old, now);
        ILookup<Type, (IFilterPlugin Plugin, QueueingHint Hint)> hints = _placer.Plugins.ObjectHints;
        if (hints.Count > 0 && (now ?? old)?.GetType() is { } type && hints.Contains(type))
        {
            FindHelpedGroups(hints[type], old, now);
        }
    }

    /// <summary>
    /// Schedules the tasks that are due. Services with a higher priority are first (<see cref="PlacementLabels.Priority"/>). If the
    /// priorities are equal, tasks with a preassigned node are first, then older tasks. A task that is waiting for running tasks to finish
    /// holds the room it needs on one node against lower priorities.
    /// </summary>
    /// <remarks>
    /// With more than 100 nodes, a later run updates the reasons of waiting tasks after a node has changed. The delay is 1 s for each 5,000
    /// nodes. A suitable node gets its tasks without a delay.
    /// </remarks>
    /// <param name="commit">
    /// Receives each decision: a node, or a new reason why no node is suitable. It can report its changes to the queue immediately or
    /// later. It must not call <see cref="Run"/>.
    /// </param>
    /// <param name="trySkip">
    /// Receives an exception, and a task of the group that caused it. If it returns true, the queue skips this group until its tasks
    /// change, and continues with the other groups. If it is null or returns false, the exception reaches the caller.
    /// </param>
    /// <returns>True if work is left: <paramref name="commit"/> stopped the run, or more explanations must be updated.</returns>
    public bool Run(DateTimeOffset now, Func<PlacementDecision, PlacementResult> commit, Func<ClusterTask, Exception, bool>? trySkip = null)
    {
        ArgumentNullException.ThrowIfNull(commit);
        if (Nodes.Networks.TakeFreedNetworks())
        {
            // The next task of such a network can run on any kind of node, not only on the nodes that changed.
            RetryRejectedBy(NetworkReachFilter.PluginName);
        }

        if (Nodes.Volumes.TakeFreedVolumes())
        {
            // Another node can use the volume now.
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
        FindHelpedGroups(trySkip);
        while (_pending.FirstDue is { } group)
        {
            if (!RunOrSkip(group, now, commit, trySkip))
            {
                return true;
            }
        }

        return Refresh(now, commit, trySkip);
    }

    /// <summary>Updates old explanations. Returns true if the next run must continue.</summary>
    private bool Refresh(DateTimeOffset now, Func<PlacementDecision, PlacementResult> commit, Func<ClusterTask, Exception, bool>? trySkip)
    {
        if (!DelaysRefresh || now >= NextRefresh)
        {
            // The count ends the updates, also if nodes change before each run.
            _refreshesLeft = _pending.Waiting.Count;
            NextRefresh = null;
        }

        for (int i = 0; i < _options.RefreshesPerRun && _refreshesLeft > 0 && _pending.Waiting.Outdated is { } group; i++, _refreshesLeft--)
        {
            // Groups that a released hold made due must go before any lower priority.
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

    // The changes that DataAffinity reads, apart from those of nodes.
    private static bool CanFreeData(IStoreObject? old, IStoreObject? now) =>
        old switch
        {
            Resource resource => resource.Kind == DataLocationRecords.Kind,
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

    // A separate method, because it runs rarely. Otherwise each call of ObjectChanged would allocate memory for the lambda.
    private void FindHelpedGroups(IEnumerable<(IFilterPlugin Plugin, QueueingHint Hint)> hints, IStoreObject? old, IStoreObject? now)
    {
        bool CanHelp(TaskGroup group) => hints.Any(h => _placer.Plugins.CanHelp(h.Plugin, h.Hint, group, old, now));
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

    /// <summary>Finds the waiting groups that the changed nodes can help. These groups are due.</summary>
    /// <remarks>
    /// A change can help a task with a preassigned node if it is a change of this node. It can help other tasks if it affects a filter that
    /// rejected them, and if the node is now suitable.
    /// </remarks>
    private void FindHelpedGroups(Func<ClusterTask, Exception, bool>? trySkip)
    {
        if (_changed.Count == 0)
        {
            return;
        }

        List<TaskGroup> helped = [.. _changed.Keys.SelectMany(id => _pending.Waiting.WaitingFor(id))];
        List<TaskGroup> skipped = [];

        // An old explanation does not list all filters that reject nodes now.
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

                        // Preferences compare the tasks on all nodes, unless there is no choice.
                        if (DelaysRefresh && (nodes.Count == 1 || PreferenceTree.LabelsOf(group.First!).Count == 0))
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

    /// <summary>Schedules one group. Returns false if the next run must continue with this group.</summary>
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
            _placer.Book(decision, now);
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
