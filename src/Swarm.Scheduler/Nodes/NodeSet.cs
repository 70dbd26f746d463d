// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>All nodes and the resources that their tasks use. Deterministic. Not thread-safe.</summary>
/// <remarks>
/// Report each change of a node, a task or a cluster volume. The order of the objects does not matter. Repeated changes have no effect.
/// </remarks>
public sealed class NodeSet
{
    private readonly Dictionary<string, NodeInfo> _nodes = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Placed> _tasks = new(StringComparer.Ordinal);
    private readonly ServiceIndex _services = new();
    private long _groups;

    // Built on first use, because only clusters with competing priorities need it.
    private Dictionary<NodeInfo, HashSet<Placed>>? _tasksByNode;

    /// <summary>Creates an empty set.</summary>
    /// <param name="options">The options. Null means the defaults.</param>
    /// <exception cref="ArgumentException">An option is out of its range.</exception>
    public NodeSet(PlacementOptions? options = null)
    {
        Options = options ?? new PlacementOptions();
        Options.Validate();
        Failures = new FailureMemory(Options);
        Constrained = new ConstrainedOrders(this);
    }

    /// <summary>Gets the number of nodes.</summary>
    public int Count => Ready.Count + Unready.Count;

    /// <summary>Gets the nodes. Nodes that accept new tasks are first. Then the order is by number of active tasks and by id.</summary>
    public IEnumerable<NodeInfo> Nodes => Ready.Nodes.Concat(Unready.Nodes);

    internal PlacementOptions Options { get; }

    internal NodeOrder Ready { get; } = new();

    internal NodeOrder Unready { get; } = new();

    /// <summary>Lists of the <see cref="Ready"/> nodes that meet constraints.</summary>
    internal ConstrainedOrders Constrained { get; }

    internal FailureMemory Failures { get; }

    /// <summary>The networks of all tasks that use resources of a node.</summary>
    internal NetworkTaskCounts Networks { get; } = new();

    /// <summary>The volumes of the cluster, and all tasks that use them.</summary>
    internal VolumeSet Volumes { get; } = new();

    /// <summary>The nodes that have reported a problem, ordered by id.</summary>
    internal SortedDictionary<string, NodeInfo> WithProblem { get; } = new(StringComparer.Ordinal);

    /// <summary>Finds a node.</summary>
    /// <param name="nodeId">The id of the node.</param>
    /// <returns>False if the node does not exist.</returns>
    public bool TryGetNode(string nodeId, [NotNullWhen(true)] out NodeInfo? node) => _nodes.TryGetValue(nodeId, out node) && node.IsKnown;

    /// <summary>Gets whether a task uses resources of a node.</summary>
    /// <param name="taskId">The id of the task.</param>
    /// <returns>True from the assignment of the task until its work has ended.</returns>
    public bool ContainsTask(string taskId) => _tasks.ContainsKey(taskId);

    /// <summary>Adds or updates a node.</summary>
    /// <param name="node">The new version of the node.</param>
    /// <returns>The kinds of changes. <see cref="NodeChangeKinds.All"/> for a new node.</returns>
    public NodeChange AddOrUpdateNode(Node node)
    {
        ArgumentNullException.ThrowIfNull(node);
        NodeInfo info = GetOrAdd(node.Id);
        NodeChangeKinds kinds = info.IsKnown ? NodeDifference.Between(info.Node, node) : NodeChangeKinds.All;
        bool wasReady = info.IsReady;
        NetworkReach reach = info.Reach;
        Unlist(info);
        info.SetNode(node);
        if (info.Reach != reach && info.HeldTasks > 0)
        {
            MoveNetworks(info, reach);
        }

        if (info.HasProblem)
        {
            WithProblem[node.Id] = info;
        }
        else
        {
            WithProblem.Remove(node.Id);
        }

        if ((kinds & NodeChangeKinds.Attributes) != NodeChangeKinds.None)
        {
            Constrained.UpdateSets(info);
        }

        List(info);
        if (info.IsReady != wasReady)
        {
            _services.SetReady(info, info.IsReady);
        }

        return kinds == NodeChangeKinds.None
            ? NodeChange.None
            : new NodeChange
            {
                NodeId = node.Id,
                Kinds = kinds,
                ServiceId = "",
            };
    }

    /// <summary>Removes a node. The set keeps the data of its tasks until they end, because the node can return.</summary>
    /// <param name="nodeId">The id of the node.</param>
    /// <returns>False if the node does not exist.</returns>
    public bool RemoveNode(string nodeId)
    {
        if (!TryGetNode(nodeId, out NodeInfo? info))
        {
            return false;
        }

        Unlist(info);
        if (info.IsReady)
        {
            _services.SetReady(info, isReady: false);
        }

        info.RemoveNode();
        WithProblem.Remove(nodeId);
        info.ConstraintSets = 0;
        DropIfEmpty(info);
        return true;
    }

    /// <summary>Adds or updates a task.</summary>
    /// <remarks>
    /// A task uses resources from ASSIGNED until its work has ended.
    /// <see cref="SwarmObjectExtensions.IsActive"/> decides whether it counts as active.
    /// If the task failed on a known node, the set remembers this failure for some time, also after the task is removed.
    /// </remarks>
    /// <param name="task">The new version of the task.</param>
    /// <param name="now">The current time. It is also the time of a failure that has no time.</param>
    /// <returns>The resources that became free.</returns>
    public NodeChange AddOrUpdateTask(ClusterTask task, DateTimeOffset now)
    {
        ArgumentNullException.ThrowIfNull(task);
        AddFailure(task, now);
        if (task.NodeId.Length == 0 || task.ObservedState() < TaskState.Assigned || !task.HoldsResources())
        {
            return RemoveTask(task.Id);
        }

        bool active = task.IsActive();
        NodeChange freed = NodeChange.None;
        if (_tasks.TryGetValue(task.Id, out Placed? placed))
        {
            if (placed.Node.Id == task.NodeId && UseSameResources(placed.Task, task))
            {
                placed.Task = task;
                return placed.IsActive == active ? NodeChange.None : SetActive(placed, active);
            }

            freed = RemoveTask(task.Id);
        }

        NodeInfo node = GetOrAdd(task.NodeId);
        node.Book(task, 1);
        Networks.Book(task, node.Reach, 1);
        Volumes.Book(task, 1);
        placed = new Placed(node, task, active);
        _tasks.Add(task.Id, placed);
        if (_tasksByNode is not null)
        {
            (_tasksByNode.GetValueOrDefault(node) ?? (_tasksByNode[node] = [])).Add(placed);
        }

        CountTask(placed, 1);
        return freed;
    }

    /// <summary>Removes a task and releases its resources.</summary>
    /// <param name="taskId">The id of the task.</param>
    /// <returns>The resources that became free.</returns>
    public NodeChange RemoveTask(string taskId)
    {
        if (!_tasks.Remove(taskId, out Placed? placed))
        {
            return NodeChange.None;
        }

        _tasksByNode?[placed.Node].Remove(placed);
        placed.Node.Book(placed.Task, -1);
        Networks.Book(placed.Task, placed.Node.Reach, -1);
        Volumes.Book(placed.Task, -1);
        CountTask(placed, -1);
        DropIfEmpty(placed.Node);
        NodeChangeKinds tasks = placed.IsActive ? NodeChangeKinds.ServiceTasks : NodeChangeKinds.None;
        NodeChangeKinds freed = NodeChangeKinds.Capacity | NodeChangeKinds.HostPorts | tasks;
        return new NodeChange
        {
            NodeId = placed.Node.Id,
            Kinds = freed,
            ServiceId = placed.Task.ServiceId,
        };
    }

    /// <summary>Adds or updates a cluster volume. Tasks that need a volume are placed only if the set contains it.</summary>
    /// <param name="volume">The new version of the volume.</param>
    public void AddOrUpdateVolume(Volume volume)
    {
        ArgumentNullException.ThrowIfNull(volume);
        Volumes.AddOrUpdate(volume);
    }

    /// <summary>Removes a cluster volume.</summary>
    /// <param name="volumeId">The id of the volume.</param>
    public void RemoveVolume(string volumeId) => Volumes.Remove(volumeId);

    /// <summary>
    /// Sets whether a task will end soon. Such a task does not count for spreading, but still for all limits. Ignores an unknown task.
    /// </summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void SetEnding(string taskId, bool isEnding)
    {
        if (_tasks.TryGetValue(taskId, out Placed? placed) && placed.IsEnding != isEnding)
        {
            CountTask(placed, -1);
            placed.IsEnding = isEnding;
            CountTask(placed, 1);
        }
    }

    /// <summary>Gets whether a task will end soon. See <see cref="SetEnding"/>.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsEnding(string taskId) => _tasks.TryGetValue(taskId, out Placed? placed) && placed.IsEnding;

    /// <summary>Gets the ready nodes with active tasks of a service.</summary>
    internal ServiceNodes NodesOf(string serviceId) => _services.NodesOf(serviceId);

    /// <summary>Gets a number for a group of tasks that is placed now. See <see cref="NodeInfo.LastGroup"/>.</summary>
    internal long NextGroupNumber() => ++_groups;

    internal IEnumerable<ClusterTask> GetTasksWithVolumes(NodeInfo node) => node.TasksWithVolumes.Select(id => _tasks[id].Task);

    /// <summary>Creates a copy of a node as it would be if only some of its tasks were left.</summary>
    internal NodeInfo Forecast(NodeInfo node, Func<ClusterTask, bool> stays)
    {
        _tasksByNode ??= _tasks.Values.GroupBy(static p => p.Node).ToDictionary(static g => g.Key, static g => g.ToHashSet());
        var future = new NodeInfo(node.Id, Networks, Volumes);
        future.SetNode(node.Node);
        foreach (Placed placed in _tasksByNode.GetValueOrDefault(node) ?? [])
        {
            if (stays(placed.Task))
            {
                future.Book(placed.Task, 1);
                future.CountActive(placed.Task.ServiceId, 1);
            }
        }

        return future;
    }

    private void AddFailure(ClusterTask task, DateTimeOffset now)
    {
        // One restart of a program ends all tasks inside it. If the node were avoided now, all work could gather on one other node.
        if (
            !TryGetNode(task.NodeId, out NodeInfo? node)
            || task.ObservedState() is not (TaskState.Failed or TaskState.Rejected)
            || task.Status.HasEndedWithHost()
            || (TaskSettings.IsStandalone(task) && TaskExits.Of(task.Status).Outcome != Api.Ext.TaskExit.Types.Outcome.FailedToStart)
            || TaskDemands.FailureKeyOf(task) is not { } version
        )
        {
            return;
        }

        // Prefer the manager's time, because the clock of the agent can be wrong.
        Timestamp? stamp = task.Status.AppliedAt ?? task.Status.Timestamp;
        DateTimeOffset at = stamp.ToTime() ?? now;
        Failures.Add(node, version, task.Id, at < now ? at : now, now);
    }

    private static bool UseSameResources(ClusterTask held, ClusterTask task)
    {
        if (ReferenceEquals(held, task))
        {
            return true;
        }

        bool hasSameResources = ReferenceEquals(held.Spec, task.Spec) || Equals(held.Spec?.Resources, task.Spec?.Resources);
        return hasSameResources
            && Equals(held.AssignedGenericResources, task.AssignedGenericResources)
            && Equals(held.Endpoint, task.Endpoint)
            && Equals(held.Networks, task.Networks)
            && Equals(held.Volumes, task.Volumes)
            && held.ServiceId == task.ServiceId;
    }

    // A task that must stop keeps its resources until its work has ended.
    private NodeChange SetActive(Placed placed, bool isActive)
    {
        CountTask(placed, -1);
        placed.IsActive = isActive;
        CountTask(placed, 1);
        return isActive
            ? NodeChange.None
            : new NodeChange
            {
                NodeId = placed.Node.Id,
                Kinds = NodeChangeKinds.ServiceTasks,
                ServiceId = placed.Task.ServiceId,
            };
    }

    private void CountTask(Placed placed, int sign)
    {
        if (!placed.IsActive)
        {
            return;
        }

        NodeInfo node = placed.Node;
        string serviceId = placed.Task.ServiceId;
        if (placed.IsEnding)
        {
            node.CountEnding(serviceId, sign);
            return;
        }

        Unlist(node);
        node.CountActive(serviceId, sign);
        List(node);
        if (node.IsReady && serviceId.Length > 0)
        {
            int tasks = node.ActiveTasksOf(serviceId);
            _services.Move(serviceId, node, tasks - sign, tasks);
        }
    }

    // This is rare: a node described itself for the first time, or started with other settings.
    private void MoveNetworks(NodeInfo node, NetworkReach from)
    {
        foreach (Placed placed in _tasks.Values.Where(p => p.Node == node))
        {
            Networks.Book(placed.Task, from, -1);
            Networks.Book(placed.Task, node.Reach, 1);
        }
    }

    private NodeInfo GetOrAdd(string nodeId)
    {
        if (!_nodes.TryGetValue(nodeId, out NodeInfo? info))
        {
            info = new NodeInfo(nodeId, Networks, Volumes);
            _nodes.Add(nodeId, info);
        }

        return info;
    }

    private void DropIfEmpty(NodeInfo node)
    {
        if (!node.IsKnown && node.HeldTasks == 0)
        {
            _nodes.Remove(node.Id);
            _tasksByNode?.Remove(node);
        }
    }

    private void List(NodeInfo node)
    {
        if (node.IsKnown)
        {
            (node.IsReady ? Ready : Unready).Add(node);
            if (node.IsReady)
            {
                Constrained.Add(node);
            }
        }
    }

    private void Unlist(NodeInfo node)
    {
        if (node.IsKnown)
        {
            (node.IsReady ? Ready : Unready).Remove(node);
            if (node.IsReady)
            {
                Constrained.Remove(node);
            }
        }
    }

    private sealed class Placed(NodeInfo node, ClusterTask task, bool isActive)
    {
        public NodeInfo Node { get; } = node;

        public bool IsActive { get; set; } = isActive;

        public bool IsEnding { get; set; }

        public ClusterTask Task { get; set; } = task;
    }
}
