// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Scheduler;

/// <summary>Selects nodes for tasks by running the placement plugins.</summary>
/// <remarks>
/// Placement is deterministic, and its only side effect is adding the placed tasks to the <see cref="NodeSet"/>. This type is not
/// thread-safe.
/// </remarks>
public sealed class TaskPlacer
{
    private readonly RecentFailures _failures;

    /// <summary>Creates a placer.</summary>
    /// <param name="nodes">The node set, whose options supply the plugins.</param>
    public TaskPlacer(NodeSet nodes)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        Nodes = nodes;
        Plugins = new PluginSet(nodes.Options.Plugins, nodes.Options.OnPluginError);
        _failures = new RecentFailures(nodes, Plugins);
    }

    /// <summary>Gets the nodes.</summary>
    public NodeSet Nodes { get; }

    /// <summary>Gets or sets the reader that gives plugins access to stored objects.</summary>
    /// <value>The reader, or null (the default) if there are no objects.</value>
    public IObjectReader? Objects { get; set; }

    internal PluginSet Plugins { get; }

    /// <summary>Places tasks of one service version in sequence, giving each the best node available at that point.</summary>
    /// <param name="tasks">Unassigned tasks that differ only by slot.</param>
    /// <param name="now">The current time, used to determine which failures are recent.</param>
    /// <param name="commit">
    /// Called with each placement. An accepted task is added to <see cref="Nodes"/>, unless the callback has already added it.
    /// </param>
    /// <returns>The reason the remaining tasks could not be placed, or null if all were placed or the callback stopped the run.</returns>
    public PlacementFailure? Place(IReadOnlyList<ClusterTask> tasks, DateTimeOffset now, Func<PlacementDecision, PlacementResult> commit)
    {
        ArgumentNullException.ThrowIfNull(tasks);
        ArgumentNullException.ThrowIfNull(commit);
        int next = 0;
        return Place(() => next < tasks.Count ? tasks[next++] : null, now, commit);
    }

    /// <summary>Places tasks of one service version, and adds them to <see cref="Nodes"/>.</summary>
    /// <param name="tasks">Unassigned tasks that differ only by slot.</param>
    /// <param name="now">The current time, used to determine which failures are recent.</param>
    /// <returns>A decision for each task, in the same order.</returns>
    public IReadOnlyList<PlacementDecision> Place(IReadOnlyList<ClusterTask> tasks, DateTimeOffset now)
    {
        ArgumentNullException.ThrowIfNull(tasks);
        var decisions = new List<PlacementDecision>(tasks.Count);
        PlacementFailure? failure = Place(tasks, now, decision =>
        {
            decisions.Add(decision);
            return PlacementResult.Applied;
        });
        if (failure is not null)
        {
            decisions.AddRange(tasks.Skip(decisions.Count).Select(t => PlacementDecision.None(t, failure)));
        }

        return decisions;
    }

    /// <summary>
    /// Checks whether a task, such as one from a global service, can run on its preassigned node. Does not modify the node set.
    /// </summary>
    /// <param name="task">A task with a preassigned node.</param>
    /// <returns>A decision that either confirms the node or explains why it is unsuitable.</returns>
    public PlacementDecision Check(ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        var context = new PlacementContext(task, Objects);
        int filter = 0;
        string? reason = Nodes.TryGetNode(task.NodeId, out NodeInfo? node) ? Plugins.Filter(context, node, out filter) : ReadyFilter.Reason;
        if (reason is null)
        {
            return Decide(task, node!, context);
        }

        var rejections = new Rejections();
        rejections.Add(filter, reason);
        return PlacementDecision.None(task, Plugins.Explain(context, rejections));
    }

    /// <summary>Places tasks of one service version.</summary>
    /// <param name="getNext">Returns the next task, or null when done. Called after the previous task has been committed.</param>
    /// <param name="commit">Receives each placement.</param>
    /// <param name="only">Restricts placement to these nodes, ignoring placement preferences. Pass null to consider all nodes.</param>
    /// <returns>The reason the last task could not be placed, if all nodes were checked; otherwise, null.</returns>
    internal PlacementFailure? Place(
        Func<ClusterTask?> getNext,
        DateTimeOffset now,
        Func<PlacementDecision, PlacementResult> commit,
        List<NodeInfo>? only = null
    )
    {
        if (getNext() is not { } first)
        {
            return null;
        }

        if (!TaskDemands.HasLocalVolumes(first))
        {
            return PlaceGroup(first, getNext, now, commit, only);
        }

        bool isStopped = false;
        for (ClusterTask? task = first; task is not null; task = isStopped ? null : getNext())
        {
            if (PlaceWithData(task, now, Commit) is { } failure)
            {
                return failure;
            }
        }

        return null;

        PlacementResult Commit(PlacementDecision decision)
        {
            PlacementResult result = commit(decision);
            isStopped = result == PlacementResult.Stop;
            return result;
        }
    }

    /// <summary>Places a task that the user has allowed to move, ignoring its local volumes.</summary>
    internal PlacementDecision PlaceWithoutData(ClusterTask task, DateTimeOffset now)
    {
        PlacementDecision? placed = null;
        PlacementFailure? failure = PlaceGroup(task, static () => null, now, Accept, only: null);
        return placed ?? PlacementDecision.None(task, failure!);

        PlacementResult Accept(PlacementDecision decision)
        {
            placed = decision;
            return PlacementResult.Applied;
        }
    }

    private PlacementFailure? PlaceWithData(ClusterTask task, DateTimeOffset now, Func<PlacementDecision, PlacementResult> commit)
    {
        var context = new PlacementContext(task, Objects);
        var group = new GroupContext(Nodes, Plugins, context, now);
        if (new DataAffinity(Nodes, Plugins, context).Select(group.IsAvoided, out PlacementFailure? failure) is not { } node)
        {
            return failure ?? PlaceGroup(task, static () => null, now, commit, only: null);
        }

        PlacementDecision decision = Decide(task, node, context);
        if (decision.Failure is null && commit(decision) == PlacementResult.Applied)
        {
            RecordPlacement(decision, now);
        }

        return decision.Failure;
    }

    private PlacementFailure? PlaceGroup(
        ClusterTask first,
        Func<ClusterTask?> getNext,
        DateTimeOffset now,
        Func<PlacementDecision, PlacementResult> commit,
        List<NodeInfo>? only
    )
    {
        var context = new PlacementContext(first, Objects);
        if (only is null && _failures.Find(context) is { } known)
        {
            return known;
        }

        var group = new GroupContext(Nodes, Plugins, context, now);
        NodeAttribute[] labels = PreferenceTree.LabelsOf(first);
        ICandidates candidates;
        if (only is not null)
        {
            candidates = group.Rank([], only);
        }
        else if (labels.Length > 0)
        {
            candidates = new PreferenceTree(group, labels);
        }
        else
        {
            candidates = group.Rank(CandidateOrder.Of(group, group.SelectOrder()), []);
        }

        ClusterTask task = first;
        PlacementFailure? reserveFailure = null;
        while (true)
        {
            if (candidates.Take() is not { } node)
            {
                return reserveFailure is null && only is null
                    ? Explain(group, context, isFirst: ReferenceEquals(task, first))
                    : reserveFailure;
            }

            PlacementDecision decision = Decide(task, node, context);
            if (decision.Failure is not null)
            {
                reserveFailure = decision.Failure;
                continue;
            }

            PlacementResult result = commit(decision);
            if (result == PlacementResult.Stop)
            {
                return null;
            }

            if (result == PlacementResult.Applied)
            {
                RecordPlacement(decision, now);
            }

            if (getNext() is not { } next)
            {
                return null;
            }

            candidates.Return(node, hasNewTask: result == PlacementResult.Applied);
            task = next;
        }
    }

    /// <summary>Whether at least one of the nodes can run a task.</summary>
    internal bool FitsAny(ClusterTask task, IEnumerable<NodeInfo> nodes)
    {
        var context = new PlacementContext(task, Objects);
        foreach (NodeInfo node in nodes)
        {
            if (Plugins.Filter(context, node, out _) is null)
            {
                return true;
            }
        }

        return false;
    }

    private PlacementFailure Explain(GroupContext group, PlacementContext context, bool isFirst)
    {
        PlacementFailure failure = group.Explain();

        // After a placement, the nodes that were rejected before it have not been checked again.
        if (isFirst)
        {
            _failures.Add(context, group.Rejections, failure);
        }

        return failure;
    }

    private PlacementDecision Decide(ClusterTask task, NodeInfo node, PlacementContext context)
    {
        IReadOnlyList<GenericResource> reservations = Plugins.Reserve(context, node, out PlacementFailure? failure);
        return failure is null
            ? PlacementDecision.On(task, node, reservations, Nodes.Volumes.Select(context.Requirements.Volumes, node.Node, out _))
            : PlacementDecision.None(task, failure);
    }

    internal void RecordPlacement(PlacementDecision decision, DateTimeOffset now)
    {
        if (!Nodes.ContainsTask(decision.Task.Id))
        {
            Nodes.AddOrUpdateTask(decision.Apply(Timestamp.FromDateTimeOffset(now)), now);
        }
    }
}
