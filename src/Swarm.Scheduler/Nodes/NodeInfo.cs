// SPDX-License-Identifier: Apache-2.0
using System.Numerics;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>A node and its free resources, maintained by a <see cref="NodeSet"/>. This type is not thread-safe.</summary>
public sealed class NodeInfo
{
    private readonly Dictionary<string, int> _activeByService = new(StringComparer.Ordinal);
    private readonly Dictionary<(PortConfig.Types.Protocol, uint), int> _hostPorts = [];
    private readonly GenericResourceLedger _generic = new();
    private Dictionary<string, int>? _outgoingByService;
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

    /// <summary>Gets the node ID.</summary>
    public string Id { get; }

    /// <summary>Gets the latest version of the node, or an empty placeholder if it is known only through its tasks.</summary>
    public Node Node { get; private set; }

    /// <summary>Gets whether the node exists.</summary>
    public bool IsKnown { get; private set; }

    /// <summary>Gets whether the node is READY and ACTIVE, and can therefore accept new tasks.</summary>
    public bool IsReady { get; private set; }

    /// <summary>Gets the number of active tasks on the node (<see cref="SwarmObjectExtensions.IsActive"/>).</summary>
    /// <remarks>On a manager, a running task is not counted while its replacement is starting.</remarks>
    public int ActiveTasks { get; private set; }

    /// <summary>Gets the free CPU in billionths of a core, which is negative if the node is overcommitted.</summary>
    public long FreeNanoCpus { get; private set; }

    /// <summary>Gets the free memory in bytes, which is negative if the node is overcommitted.</summary>
    public long FreeMemoryBytes { get; private set; }

    internal FailureList? Failures { get; set; }

    /// <summary>Gets the cluster-wide task counts for each network.</summary>
    internal NetworkTaskCounts Networks { get; }

    /// <summary>Gets the cluster volumes.</summary>
    internal VolumeSet Volumes { get; }

    /// <summary>
    /// Gets the kinds of nodes this node can share networks with. Retained after the node is removed, because its tasks are still counted.
    /// </summary>
    internal NetworkReach Reach { get; private set; }

    /// <summary>Whether the node has reported a problem, for example a full disk.</summary>
    internal bool HasProblem { get; private set; }

    /// <summary>Gets whether the node's container engine is out of disk space.</summary>
    internal bool IsEngineFull { get; private set; }

    /// <summary>Whether the node has reported its resources, platform and drivers.</summary>
    internal bool IsDescribed { get; private set; }

    /// <summary>Gets whether the node will accept tasks as soon as it has connected to this leader.</summary>
    internal bool IsConnecting =>
        Node.Status?.State is null or NodeStatus.Types.State.Unknown
        && Node.Spec?.Availability is null or NodeSpec.Types.Availability.Active;

    /// <summary>Gets or sets a bitmask of the constraint sets that the node matches. See <see cref="ConstrainedOrders"/>.</summary>
    internal uint ConstraintSets { get; set; }

    /// <summary>Gets the IDs of unfinished tasks that use local volumes, in no particular order.</summary>
    internal IEnumerable<string> TasksWithVolumes => _tasksWithVolumes?.Keys ?? Enumerable.Empty<string>();

    /// <summary>Gets the pending reason for tasks that the node's reservation excludes, or null if the node is not reserved.</summary>
    internal string? ReservedReason { get; private set; }

    /// <summary>Gets or sets the pending tasks for which capacity on this node is withheld from lower-priority tasks.</summary>
    internal List<ClusterTask>? AwaitedBy { get; set; }

    internal int HeldTasks { get; private set; }

    /// <summary>The last group for which <see cref="CandidateOrder"/> returned this node.</summary>
    internal long LastGroup { get; set; }

    /// <summary>Gets the active task count for each service.</summary>
    internal IReadOnlyDictionary<string, int> ActiveTasksByService => _activeByService;

    /// <summary>Gets a node label set by an operator, for example with <c>swarmctl node update --label</c>.</summary>
    /// <param name="name">The name of the label.</param>
    /// <returns>The value, or null if the label is not set.</returns>
    public string? GetLabel(string name) =>
        Node.Spec?.Annotations is { } annotations && annotations.Labels.TryGetValue(name, out string? value) ? value : null;

    /// <summary>Gets a service's active task count on the node, using the same rules as <see cref="ActiveTasks"/>.</summary>
    /// <param name="serviceId">The service ID.</param>
    /// <returns>The number of tasks.</returns>
    public int GetActiveTaskCount(string serviceId) => _activeByService.GetValueOrDefault(serviceId);

    /// <summary>Gets whether a host port is in use. A task holds its ports until it has stopped.</summary>
    /// <param name="port">The port on the host.</param>
    /// <returns>True if a task on the node uses the port.</returns>
    public bool IsHostPortTaken(PortConfig.Types.Protocol protocol, uint port) => _hostPorts.ContainsKey((protocol, port));

    /// <summary>Gets the free amount of a generic resource.</summary>
    /// <param name="kind">The kind, for example "gpu".</param>
    /// <returns>The amount, which is negative if the node is overcommitted.</returns>
    public long FreeGenericResource(string kind) => Clamp(_generic.Free(Node.Description?.Resources, kind));

    /// <summary>Gets whether a named resource on the node is reserved. A task holds its reservations until it has stopped.</summary>
    /// <param name="kind">The kind, for example "gpu".</param>
    /// <returns>True if a task holds the resource.</returns>
    public bool IsReserved(string kind, string name) => _generic.IsReserved(kind, name);

    /// <summary>
    /// Gets how many of a service's running tasks are excluded from <see cref="GetActiveTaskCount"/> because they are about to stop.
    /// </summary>
    internal int OutgoingTasksOf(string serviceId) => _outgoingByService?.GetValueOrDefault(serviceId) ?? 0;

    internal IReadOnlyList<GenericResource> ChooseGenericResources(ClusterTask task) =>
        TaskDemands.Generic(task) is { Count: > 0 } demands
            ? _generic.Choose(Node.Description?.Resources, demands, TaskDemands.Named(task))
            : [];

    /// <summary>Creates a view for one plugin call, with a copy of <see cref="Node"/> to protect the stored instance.</summary>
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
        ReservedReason = ReservedNodes.Of(node).Length > 0 ? ReservedNodes.Describe(node) : null;
        IsDescribed = node.Description.IsComplete();
        CountFree();
        IsReady =
            (node.Status?.State ?? NodeStatus.Types.State.Unknown) == NodeStatus.Types.State.Ready
            && (node.Spec?.Availability ?? NodeSpec.Types.Availability.Active) == NodeSpec.Types.Availability.Active
            && !OtherCluster.IsClusterStopped(node);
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

    /// <summary>Reserves (sign 1) or releases (sign -1) a task's resources.</summary>
    internal void AdjustReservations(ClusterTask task, int sign)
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
            _generic.Adjust(task.AssignedGenericResources, sign);
        }

        foreach ((PortConfig.Types.Protocol, uint) port in TaskDemands.HostPorts(task))
        {
            Tally.Add(_hostPorts, port, sign);
        }
    }

    /// <summary>Increments (sign 1) or decrements (sign -1) the active task counts.</summary>
    internal void CountActive(string serviceId, int sign)
    {
        ActiveTasks += sign;
        if (serviceId.Length > 0)
        {
            Tally.Add(_activeByService, serviceId, sign);
        }
    }

    /// <summary>Increments (sign 1) or decrements (sign -1) the count of tasks that are about to stop.</summary>
    internal void CountOutgoing(string serviceId, int sign) =>
        Tally.Add(_outgoingByService ??= new(StringComparer.Ordinal), serviceId, sign);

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

/// <summary>Maintains per-key totals, removing keys that reach zero.</summary>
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
