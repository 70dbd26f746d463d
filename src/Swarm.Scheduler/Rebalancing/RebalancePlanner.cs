// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Scheduler.Internal;

/// <summary>
/// Plans task moves that balance the cluster, for example after a node is added. This type is deterministic and is not thread-safe.
/// </summary>
/// <remarks>
/// <para>Destinations are chosen by the scheduler's placement rules, so a moved task meets the same conditions as a new one.</para>
/// <para>The planner first spreads each service evenly across its placement preference values and then across nodes, and finally evens out
/// the total task counts. A move must reduce the larger of the two counts, so tasks never move back and replanning afterward yields no
/// moves. The newest tasks move first, because they have done the least work.</para>
/// </remarks>
/// <param name="placer">The placer, whose node set must contain all tasks. Planning updates that set to reflect the moves.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RebalancePlanner(TaskPlacer placer)
{
    private readonly Dictionary<string, MovableService> _services = new(StringComparer.Ordinal);
    private readonly List<(ClusterTask Task, string ToNodeId)> _moves = [];

    /// <summary>Plans moves.</summary>
    /// <param name="tasks">The running tasks that may move, with the current specs of their services.</param>
    /// <param name="maxMoves">The maximum number of moves.</param>
    /// <param name="now">The current time, used to determine which failures are recent.</param>
    /// <returns>
    /// The tasks to move and their destinations. Move them in order, because one may need resources that an earlier one releases.
    /// </returns>
    public IReadOnlyList<(ClusterTask Task, string ToNodeId)> Plan(IEnumerable<ClusterTask> tasks, int maxMoves, DateTimeOffset now)
    {
        ArgumentNullException.ThrowIfNull(tasks);
        _services.Clear();
        _moves.Clear();
        foreach (IGrouping<string, ClusterTask> service in tasks.GroupBy(static t => t.ServiceId, StringComparer.Ordinal))
        {
            _services.Add(service.Key, new MovableService(service));
        }

        foreach (string id in _services.Keys.Order(StringComparer.Ordinal))
        {
            BalanceService(_services[id], maxMoves, now);
        }

        BalanceNodes(maxMoves, now);
        return [.. _moves];
    }

    // Starts with the nodes that have the most of the service's tasks. A node with no useful move is not revisited, since later moves only
    // improve the balance.
    private void BalanceService(MovableService service, int maxMoves, DateTimeOffset now)
    {
        var tried = new HashSet<string>(StringComparer.Ordinal);
        while (
            _moves.Count < maxMoves
            && service
                .NodeIds.Where(id => !tried.Contains(id))
                .Select(Find)
                .OfType<NodeInfo>()
                .OrderByDescending(n => n.GetActiveTaskCount(service.Id))
                .ThenByDescending(static n => n.ActiveTasks)
                .ThenBy(static n => n.Id, StringComparer.Ordinal)
                .FirstOrDefault()
                is { } node
        )
        {
            bool canImprove = service.Labels.Count > 0 || node.GetActiveTaskCount(service.Id) > 1;
            if (!canImprove || !TryMove(service, node, isServiceOnly: true, now))
            {
                tried.Add(node.Id);
            }
        }
    }

    private void BalanceNodes(int maxMoves, DateTimeOffset now)
    {
        var tried = new HashSet<string>(StringComparer.Ordinal);
        while (_moves.Count < maxMoves)
        {
            NodeInfo[] ready = [.. placer.Nodes.Nodes.Where(static n => n.IsReady)];
            if (
                ready.Where(n => !tried.Contains(n.Id)).MaxBy(static n => n.ActiveTasks) is not { } fullest
                || fullest.ActiveTasks - ready.Min(static n => n.ActiveTasks) < 2
            )
            {
                return;
            }

            if (!TryMoveAny(fullest, now))
            {
                tried.Add(fullest.Id);
            }
        }
    }

    private bool TryMoveAny(NodeInfo from, DateTimeOffset now)
    {
        List<MovableService> services =
        [
            .. _services
                .Values.Where(s => s.HasTasksOn(from.Id))
                .OrderByDescending(s => s.NewestOn(from.Id))
                .ThenBy(static s => s.Id, StringComparer.Ordinal),
        ];
        return services.Exists(service => TryMove(service, from, isServiceOnly: false, now));
    }

    // Moves the service's newest task off a node if the scheduler would now pick a better one.
    private bool TryMove(MovableService service, NodeInfo from, bool isServiceOnly, DateTimeOffset now)
    {
        ClusterTask task = service.Peek(from.Id);
        placer.Nodes.RemoveTask(task.Id);

        // The old task holds its cluster volumes until its replacement is running.
        ClusterTask old = task.WithId("old");
        placer.Nodes.Volumes.AdjustReservations(old, 1);
        PlacementDecision decision = placer.PlaceWithoutData(WithoutNode(task), now);
        placer.Nodes.Volumes.AdjustReservations(old, -1);
        if (
            decision.Failure is null
            && decision.NodeId != from.Id
            && Find(decision.NodeId) is { } to
            && IsBetter(service, from, to, isServiceOnly)
        )
        {
            service.Take(from.Id);
            _moves.Add((task, to.Id));
            return true;
        }

        placer.Nodes.RemoveTask(task.Id);
        placer.Nodes.AddOrUpdateTask(task, now);
        return false;
    }

    // The nodes' task counts already reflect the move.
    private bool IsBetter(MovableService service, NodeInfo from, NodeInfo to, bool isServiceOnly)
    {
        for (int depth = 1; depth <= service.Labels.Count; depth++)
        {
            int order = HaveSameLabels(service, from, to, depth)
                ? 0
                : Compare(CountTasks(service, from, depth), CountTasks(service, to, depth));
            if (order != 0)
            {
                return order > 0;
            }
        }

        int nodes = Compare(from.GetActiveTaskCount(service.Id), to.GetActiveTaskCount(service.Id));
        return nodes != 0 ? nodes > 0 : !isServiceOnly && Compare(from.ActiveTasks, to.ActiveTasks) > 0;
    }

    // Compares task counts after a move: 1 if the larger count shrank, 0 if the two merely swapped, -1 if it grew.
    private static int Compare(int from, int to)
    {
        if (to <= from)
        {
            return 1;
        }

        return to == from + 1 ? 0 : -1;
    }

    // Counts the service's tasks on all nodes that match this one on the first "depth" labels.
    private int CountTasks(MovableService service, NodeInfo like, int depth) =>
        placer.Nodes.Nodes.Where(n => HaveSameLabels(service, n, like, depth)).Sum(n => n.GetActiveTaskCount(service.Id));

    private static bool HaveSameLabels(MovableService service, NodeInfo a, NodeInfo b, int depth) =>
        service.Labels.Take(depth).All(label => label.Of(a.Node) == label.Of(b.Node));

    private static ClusterTask WithoutNode(ClusterTask task) =>
        task.WithNodeId("").WithAssignedGenericResources([]).WithStatus(new ClusterTaskStatus { State = TaskState.Pending });

    private NodeInfo? Find(string nodeId) => placer.Nodes.TryGetNode(nodeId, out NodeInfo? node) && node.IsReady ? node : null;
}

/// <summary>A service's movable tasks, grouped by node. They are interchangeable, so only one is considered at a time.</summary>
internal sealed class MovableService
{
    private readonly Dictionary<string, Stack<ClusterTask>> _byNode = new(StringComparer.Ordinal);

    /// <summary>Groups a service's tasks by node and age. Requires at least one task.</summary>
    public MovableService(IEnumerable<ClusterTask> tasks)
    {
        foreach (ClusterTask task in tasks.OrderBy(CreatedAt).ThenBy(static t => t.Id, StringComparer.Ordinal))
        {
            Id = task.ServiceId;
            Labels = PreferenceTree.LabelsOf(task);
            if (!_byNode.TryGetValue(task.NodeId, out Stack<ClusterTask>? onNode))
            {
                onNode = new Stack<ClusterTask>();
                _byNode.Add(task.NodeId, onNode);
            }

            onNode.Push(task);
        }
    }

    public string Id { get; } = "";

    /// <summary>Gets the labels from the service's spread preferences.</summary>
    public IReadOnlyList<NodeAttribute> Labels { get; } = [];

    /// <summary>The nodes with tasks that may move.</summary>
    public IEnumerable<string> NodeIds => _byNode.Keys;

    /// <summary>Whether a node has a task that may move.</summary>
    public bool HasTasksOn(string nodeId) => _byNode.ContainsKey(nodeId);

    /// <summary>The creation time of the newest task on a node.</summary>
    public DateTimeOffset NewestOn(string nodeId) => CreatedAt(Peek(nodeId));

    /// <summary>Gets the newest task on a node.</summary>
    public ClusterTask Peek(string nodeId) => _byNode[nodeId].Peek();

    /// <summary>Removes the newest task on a node, so that it is not moved again.</summary>
    public void Take(string nodeId)
    {
        Stack<ClusterTask> onNode = _byNode[nodeId];
        onNode.Pop();
        if (onNode.Count == 0)
        {
            _byNode.Remove(nodeId);
        }
    }

    private static DateTimeOffset CreatedAt(ClusterTask task) => task.Meta?.CreatedAt.ToTime() ?? DateTimeOffset.UnixEpoch;
}
