// SPDX-License-Identifier: Apache-2.0
using System.Numerics;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>A node and its free resources. A <see cref="NodeSet"/> keeps it up to date. Not thread-safe.</summary>
public sealed class NodeInfo
{
    private readonly Dictionary<string, int> _activeByService = new(StringComparer.Ordinal);
    private readonly Dictionary<(PortConfig.Types.Protocol, uint), int> _hostPorts = [];
    private readonly GenericResourceLedger _generic = new();
    private Dictionary<string, int>? _endingByService;
    private Dictionary<string, int>? _tasksWithVolumes;
    private Node? _nodeCopy;
    private Int128 _reservedNanoCpus;
    private Int128 _reservedMemoryBytes;

    internal NodeInfo(string id, NetworkTaskCounts? networks = null, VolumeSet? volumes = null)
    {
        Id = id;
        Networks = networks ?? new NetworkTaskCounts();
        Volumes = volumes ?? new VolumeSet();
        Node = new Node { Id = id };
    }

    /// <summary>Gets the id of the node.</summary>
    public string Id { get; }

    /// <summary>Gets the latest version of the node. Empty if only tasks of the node are known.</summary>
    public Node Node { get; private set; }

    /// <summary>Gets whether the node exists.</summary>
    public bool IsKnown { get; private set; }

    /// <summary>Gets whether the node accepts new tasks: it exists, and it is READY and ACTIVE.</summary>
    public bool IsReady { get; private set; }

    /// <summary>Gets the number of active tasks on the node (<see cref="SwarmObjectExtensions.IsActive"/>).</summary>
    /// <remarks>On a manager, a running task does not count while its replacement starts.</remarks>
    public int ActiveTasks { get; private set; }

    /// <summary>Gets the free CPU, in billionths of a CPU. Negative if tasks reserve more than the node has.</summary>
    public long FreeNanoCpus { get; private set; }

    /// <summary>Gets the free memory, in bytes. Negative if tasks reserve more than the node has.</summary>
    public long FreeMemoryBytes { get; private set; }

    internal FailureList? Failures { get; set; }

    /// <summary>The networks of the tasks on all nodes.</summary>
    internal NetworkTaskCounts Networks { get; }

    /// <summary>The volumes of the cluster.</summary>
    internal VolumeSet Volumes { get; }

    /// <summary>The nodes with which this node can share networks. It stays the same while a node is unknown, because its tasks remain.</summary>
    internal NetworkReach Reach { get; private set; }

    /// <summary>Whether the node has reported a problem, for example a full disk.</summary>
    internal bool HasProblem { get; private set; }

    /// <summary>Gets whether the container engine of the node has a full disk.</summary>
    internal bool IsEngineFull { get; private set; }

    /// <summary>Whether the node has reported its resources, platform and drivers.</summary>
    internal bool IsDescribed { get; private set; }

    /// <summary>The sets of constraints that the node meets. Each set is one bit. See <see cref="ConstrainedOrders"/>.</summary>
    internal uint ConstraintSets { get; set; }

    /// <summary>The ids of the tasks with local volumes that have not ended, in no order.</summary>
    internal IEnumerable<string> TasksWithVolumes => _tasksWithVolumes?.Keys ?? Enumerable.Empty<string>();

    /// <summary>The pending reason for tasks that the node's reservation excludes. Null if the node is not reserved.</summary>
    internal string? ReservedReason { get; private set; }

    /// <summary>The pending tasks for which the node keeps room that lower priorities must not take.</summary>
    internal List<ClusterTask>? AwaitedBy { get; set; }

    internal int HeldTasks { get; private set; }

    /// <summary>The last group for which <see cref="CandidateOrder"/> returned this node.</summary>
    internal long LastGroup { get; set; }

    /// <summary>The number of active tasks of each service.</summary>
    internal IReadOnlyDictionary<string, int> ActiveTasksByService => _activeByService;

    /// <summary>Gets a label that an operator gave to the node, for example with <c>swarmctl node update --label</c>.</summary>
    /// <param name="name">The name of the label.</param>
    /// <returns>The value. Null if the node does not have the label.</returns>
    public string? GetLabel(string name) =>
        Node.Spec?.Annotations is { } annotations && annotations.Labels.TryGetValue(name, out string? value) ? value : null;

    /// <summary>Gets the number of active tasks of one service on the node. They count as for <see cref="ActiveTasks"/>.</summary>
    /// <param name="serviceId">The id of the service.</param>
    /// <returns>The number of tasks.</returns>
    public int ActiveTasksOf(string serviceId) => _activeByService.GetValueOrDefault(serviceId);

    /// <summary>Gets whether a host port is in use. A task uses its ports until it has stopped.</summary>
    /// <param name="port">The port on the host.</param>
    /// <returns>True if a task on the node uses the port.</returns>
    public bool IsHostPortTaken(PortConfig.Types.Protocol protocol, uint port) => _hostPorts.ContainsKey((protocol, port));

    /// <summary>Gets the free amount of a generic resource.</summary>
    /// <param name="kind">The kind, for example "gpu".</param>
    /// <returns>The amount. Negative if tasks use more than the node has.</returns>
    public long FreeGenericResource(string kind) => Clamp(_generic.Free(Node.Description?.Resources, kind));

    /// <summary>Gets whether a task has reserved a named thing of the node. The reservation ends with the work of the task.</summary>
    /// <param name="kind">The kind, for example "gpu".</param>
    /// <returns>True if a task uses it.</returns>
    public bool IsReserved(string kind, string name) => _generic.IsReserved(kind, name);

    /// <summary>Gets the number of tasks of one service that still run, but are not in <see cref="ActiveTasksOf"/> because they end soon.</summary>
    internal int EndingTasksOf(string serviceId) => _endingByService?.GetValueOrDefault(serviceId) ?? 0;

    internal IReadOnlyList<GenericResource> ChooseGenericResources(ClusterTask task) =>
        TaskDemands.Generic(task) is { Count: > 0 } demands
            ? _generic.Choose(Node.Description?.Resources, demands, TaskDemands.Named(task))
            : [];

    /// <summary>Creates a view for one plugin call, whose <see cref="Node"/> is not the stored instance.</summary>
    internal NodeInfo Isolate()
    {
        var view = (NodeInfo)MemberwiseClone();
        view.Node = _nodeCopy ??= Node.Clone();
        return view;
    }

    internal void SetNode(Node node)
    {
        _nodeCopy = null;
        Node = node;
        IsKnown = true;
        Reach = NetworkTaskCounts.ReachOf(node);
        HasProblem = node.Description?.Engine?.Labels.ContainsKey(NodeProblems.Label) == true;
        IsEngineFull = HasProblem && NodeDifference.IsEngineFull(node);
        ReservedReason = ReservedNodes.Of(node) is { Length: > 0 } name ? $"reserved for '{ForeignText.Cut(name, 63)}'" : null;
        IsDescribed = node.Description.IsComplete();
        CountFree();
        IsReady =
            (node.Status?.State ?? NodeStatus.Types.State.Unknown) == NodeStatus.Types.State.Ready
            && (node.Spec?.Availability ?? NodeSpec.Types.Availability.Active) == NodeSpec.Types.Availability.Active
            && !OtherCluster.Stops(node);
    }

    internal void RemoveNode()
    {
        Node = new Node { Id = Id };
        _nodeCopy = null;
        IsKnown = false;
        HasProblem = false;
        CountFree();
        IsReady = false;
    }

    /// <summary>Adds the resources of a task (sign 1) or removes them (sign -1).</summary>
    internal void Book(ClusterTask task, int sign)
    {
        if (TaskDemands.HasLocalVolumes(task))
        {
            _tasksWithVolumes ??= new(StringComparer.Ordinal);
            Tally.Add(_tasksWithVolumes, task.Id, sign);
        }

        HeldTasks += sign;
        _reservedNanoCpus += sign * (Int128)TaskDemands.NanoCpus(task);
        _reservedMemoryBytes += sign * (Int128)TaskDemands.MemoryBytes(task);
        CountFree();
        if (task.AssignedGenericResources.Count > 0)
        {
            _generic.Book(task.AssignedGenericResources, sign);
        }

        foreach ((PortConfig.Types.Protocol, uint) port in TaskDemands.HostPorts(task))
        {
            Tally.Add(_hostPorts, port, sign);
        }
    }

    /// <summary>Adds an active task to the counters (sign 1) or removes it (sign -1).</summary>
    internal void CountActive(string serviceId, int sign)
    {
        ActiveTasks += sign;
        if (serviceId.Length > 0)
        {
            Tally.Add(_activeByService, serviceId, sign);
        }
    }

    /// <summary>Adds a task that ends soon to the counters (sign 1) or removes it (sign -1).</summary>
    internal void CountEnding(string serviceId, int sign) => Tally.Add(_endingByService ??= new(StringComparer.Ordinal), serviceId, sign);

    private void CountFree()
    {
        FreeNanoCpus = Clamp((Node.Description?.Resources?.NanoCpus ?? 0) - _reservedNanoCpus);
        FreeMemoryBytes = Clamp((Node.Description?.Resources?.MemoryBytes ?? 0) - _reservedMemoryBytes);
    }

    private static long Clamp(Int128 value)
    {
        if (value > long.MaxValue)
        {
            return long.MaxValue;
        }

        return value < long.MinValue ? long.MinValue : (long)value;
    }
}

/// <summary>Keeps a sum for each key. A key whose sum is zero is removed.</summary>
internal static class Tally
{
    public static void Add<TKey, TSum>(Dictionary<TKey, TSum> sums, TKey key, TSum amount)
        where TKey : notnull
        where TSum : struct, INumberBase<TSum>
    {
        TSum sum = sums.GetValueOrDefault(key) + amount;
        if (TSum.IsZero(sum))
        {
            sums.Remove(key);
        }
        else
        {
            sums[key] = sum;
        }
    }
}
