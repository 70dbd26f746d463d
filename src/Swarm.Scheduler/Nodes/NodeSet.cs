// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler.Internal;

namespace Swarm.Scheduler;

/// <summary>Tracks all nodes and the resources their tasks use. This type is deterministic and is not thread-safe.</summary>
/// <remarks>
/// Call the update methods whenever a node, task or cluster volume changes. Objects can be reported in any order, and updates are
/// idempotent. The set keeps the objects you report, so never modify them: report a changed copy instead.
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
    /// <param name="options">The options, or null to use the defaults.</param>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    public NodeSet(PlacementOptions? options = null)
    {
        Options = options ?? new PlacementOptions();
        Options.Validate();
        Failures = new FailureHistory(Options);
        Constrained = new ConstrainedOrders(this);
        Domains = new SpreadDomains(this);
    }

    /// <summary>Gets the number of nodes.</summary>
    public int Count => Ready.Count + Unready.Count;

    /// <summary>Gets the nodes, ordered by readiness (ready first), then active task count, then ID.</summary>
    public IEnumerable<NodeInfo> Nodes => Ready.Nodes.Concat(Unready.Nodes);

    internal PlacementOptions Options { get; }

    internal NodeOrder Ready { get; } = new();

    internal NodeOrder Unready { get; } = new();

    /// <summary>Gets the cached subsets of <see cref="Ready"/> that match recently used constraints.</summary>
    internal ConstrainedOrders Constrained { get; }

    internal SpreadDomains Domains { get; }

    /// <summary>Gets a number that grows whenever a node, or what its tasks have reserved, changes.</summary>
    internal long Version { get; private set; }

    internal FailureHistory Failures { get; }

    /// <summary>Gets the per-network counts of tasks that hold node resources.</summary>
    internal NetworkTaskCounts Networks { get; } = new();

    /// <summary>Gets the cluster volumes and the tasks that use them.</summary>
    internal VolumeSet Volumes { get; } = new();

    /// <summary>Gets the nodes that have reported a problem, ordered by ID.</summary>
    internal SortedDictionary<string, NodeInfo> WithProblem { get; } = new(StringComparer.Ordinal);

    /// <summary>Finds a node.</summary>
    /// <param name="nodeId">The node ID.</param>
    /// <returns>False if the node does not exist.</returns>
    public bool TryGetNode(string nodeId, [NotNullWhen(true)] out NodeInfo? node) => _nodes.TryGetValue(nodeId, out node) && node.IsKnown;

    /// <summary>Gets whether a task is holding resources on a node.</summary>
    /// <param name="taskId">The task ID.</param>
    /// <returns>True from when the task is assigned until it has stopped.</returns>
    public bool ContainsTask(string taskId) => _tasks.ContainsKey(taskId);

    /// <summary>Adds or updates a node.</summary>
    /// <param name="node">The new version of the node.</param>
    /// <returns>What changed, or <see cref="NodeChangeKinds.All"/> for a new node.</returns>
    public NodeChange AddOrUpdateNode(Node node)
    {
        ArgumentNullException.ThrowIfNull(node);
        NodeInfo info = GetOrAdd(node.Id);
        NodeChangeKinds kinds = info.IsKnown ? NodeDifference.Between(info.Node, node) : NodeChangeKinds.All;
        bool wasReady = info.IsReady;
        NetworkReach reach = info.Reach;
        Unlist(info);
        info.SetNode(node);
        Version++;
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
            Domains.Clear();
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

    /// <summary>Removes a node. Its tasks are still tracked until they stop, in case the node returns.</summary>
    /// <param name="nodeId">The node ID.</param>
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
        Domains.Clear();
        Version++;
        WithProblem.Remove(nodeId);
        info.ConstraintSets = 0;
        DropIfEmpty(info);
        return true;
    }

    /// <summary>Adds or updates a task.</summary>
    /// <remarks>
    /// A task holds resources from ASSIGNED until it has stopped, and counts as active according to
    /// <see cref="SwarmObjectExtensions.IsActive"/>. A failure on a known node is remembered for the failure window, even after the task is
    /// removed.
    /// </remarks>
    /// <param name="task">The new version of the task.</param>
    /// <param name="now">The current time, also used for failures that have no timestamp.</param>
    /// <returns>A change describing any resources that were freed.</returns>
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
        Version++;
        node.AdjustReservations(task, 1);
        Networks.Adjust(task, node.Reach, 1);
        Volumes.AdjustReservations(task, 1);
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
    /// <param name="taskId">The task ID.</param>
    /// <returns>A change describing any resources that were freed.</returns>
    public NodeChange RemoveTask(string taskId)
    {
        if (!_tasks.Remove(taskId, out Placed? placed))
        {
            return NodeChange.None;
        }

        _tasksByNode?[placed.Node].Remove(placed);
        Version++;
        placed.Node.AdjustReservations(placed.Task, -1);
        Networks.Adjust(placed.Task, placed.Node.Reach, -1);
        Volumes.AdjustReservations(placed.Task, -1);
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
    /// <param name="volumeId">The volume ID.</param>
    public void RemoveVolume(string volumeId) => Volumes.Remove(volumeId);

    /// <summary>
    /// Sets whether a task is about to stop. Such a task is ignored for spreading but still counts toward limits. Does nothing for an
    /// unknown task.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void SetOutgoing(string taskId, bool isOutgoing)
    {
        if (_tasks.TryGetValue(taskId, out Placed? placed) && placed.IsOutgoing != isOutgoing)
        {
            CountTask(placed, -1);
            placed.IsOutgoing = isOutgoing;
            CountTask(placed, 1);
        }
    }

    /// <summary>Gets whether a task is about to stop. See <see cref="SetOutgoing"/>.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsOutgoing(string taskId) => _tasks.TryGetValue(taskId, out Placed? placed) && placed.IsOutgoing;

    /// <summary>Gets the ready nodes that have active tasks for a service.</summary>
    internal ServiceNodes NodesOf(string serviceId) => _services.NodesOf(serviceId);

    /// <summary>Allocates a sequence number for the task group being placed. See <see cref="NodeInfo.LastGroup"/>.</summary>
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
                future.AdjustReservations(placed.Task, 1);
                future.CountActive(placed.Task.ServiceId, 1);
            }
        }

        return future;
    }

    private void AddFailure(ClusterTask task, DateTimeOffset now)
    {
        // Ignore failures caused by a host restart, which kills all in-process tasks. Avoiding the node for that could pile all the work
        // onto another.
        if (
            !TryGetNode(task.NodeId, out NodeInfo? node)
            || task.ObservedState() is not (TaskState.Failed or TaskState.Rejected)
            || task.Status.HasExitedWithHost()
            || (TaskSettings.IsStandalone(task) && TaskExits.Of(task.Status).Outcome != Api.Ext.TaskExit.Types.Outcome.FailedToStart)
            || TaskDemands.FailureKeyOf(task) is not { } version
        )
        {
            return;
        }

        // Prefer the manager's timestamp, because the agent's clock may be wrong.
        Timestamp? stamp = task.Status.AppliedAt ?? task.Status.Timestamp;
        DateTimeOffset at = stamp.ToTime() ?? now;

        // Standalone tasks share their history per image, so one caller's wrong command must not steer everyone's work.
        bool willRepeat = !TaskSettings.IsStandalone(task) && SetupCheck.IsWrongImageOrCommand(task);
        Failures.Add(node, version, task.Id, willRepeat, at < now ? at : now, now);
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

    // A task that is shutting down keeps its resources until it has actually stopped.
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
        if (placed.IsOutgoing)
        {
            node.CountOutgoing(serviceId, sign);
            return;
        }

        Unlist(node);
        node.CountActive(serviceId, sign);
        List(node);
        if (node.IsReady && serviceId.Length > 0)
        {
            int tasks = node.GetActiveTaskCount(serviceId);
            _services.Move(serviceId, node, tasks - sign, tasks);
        }
    }

    // A full scan is fine here: this runs only when a node first reports its description or restarts with different settings.
    private void MoveNetworks(NodeInfo node, NetworkReach from)
    {
        foreach (Placed placed in _tasks.Values.Where(p => p.Node == node))
        {
            Networks.Adjust(placed.Task, from, -1);
            Networks.Adjust(placed.Task, node.Reach, 1);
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
                Domains.Add(node);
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
                Domains.Remove(node);
            }
        }
    }

    private sealed class Placed(NodeInfo node, ClusterTask task, bool isActive)
    {
        public NodeInfo Node { get; } = node;

        public bool IsActive { get; set; } = isActive;

        public bool IsOutgoing { get; set; }

        public ClusterTask Task { get; set; } = task;
    }
}
