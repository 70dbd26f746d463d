// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>Holds the fixed inputs and accumulated rejections while one task group is being placed.</summary>
internal sealed class GroupContext
{
    private readonly PluginSet _plugins;
    private readonly PlacementContext _context;
    private readonly IScorePlugin[] _scores;
    private readonly int[] _weights;
    private readonly Rejections _rejections = new();
    private readonly string _serviceId;
    private readonly ServiceVersion? _version;
    private readonly string? _crashedHost;
    private readonly DateTimeOffset _now;
    private readonly long _number;
    private NodeOrder? _constrained;

    public GroupContext(NodeSet nodes, PluginSet plugins, PlacementContext context, DateTimeOffset now)
    {
        Nodes = nodes;
        _plugins = plugins;
        _context = context;
        _serviceId = context.Task.ServiceId;
        _version = TaskDemands.FailureKeyOf(context.Task);
        _crashedHost = ReplicaCrashes.FindHostToAvoid(context.Task);
        _now = now;
        _number = nodes.NextGroupNumber();
        IsBinPacked = TaskSettings.BinPackLabel.Get(context.Task.ServiceAnnotations) == true;
        _scores = plugins.ScoresFor(IsBinPacked);
        _weights = _scores.Length == 0 ? [] : Array.ConvertAll(_scores, static plugin => PluginProperties.Of(plugin).Weight);
    }

    public NodeSet Nodes { get; }

    public Rejections Rejections => _rejections;

    /// <summary>Gets whether the service uses the binpack strategy rather than spread.</summary>
    public bool IsBinPacked { get; }

    /// <summary>Gets the ready nodes that already have tasks for the service.</summary>
    public ServiceNodes ServiceNodes => Nodes.NodesOf(_serviceId);

    /// <summary>
    /// Returns the ready nodes in load order, narrowed to those that meet the constraints if a cached list exists. <see cref="Explain"/>
    /// accounts for the nodes left out.
    /// </summary>
    public NodeOrder SelectOrder()
    {
        if (_plugins.FiltersConstraints && _context.Requirements.Constraints is { Length: > 0 } constraints)
        {
            IReadOnlyList<string> texts = _context.Task.Spec.Placement.Constraints;
            _constrained = Nodes.Constrained.Find(texts.Count == 1 ? texts[0] : string.Join('\n', texts), constraints);
        }

        return _constrained ?? Nodes.Ready;
    }

    /// <summary>Builds the candidate ranking from presorted and unsorted nodes.</summary>
    /// <param name="nodes">Nodes already sorted by the strategy, best first.</param>
    /// <param name="others">Additional nodes, in any order.</param>
    public ICandidates Rank(IEnumerable<NodeInfo> nodes, IEnumerable<NodeInfo> others)
    {
        var candidates = new NodeCandidates(this, nodes);
        foreach (NodeInfo node in others)
        {
            candidates.Add(node);
        }

        return _scores.Length > 0 ? new ScoredCandidates(this, candidates) : candidates;
    }

    /// <summary>Marks a node as visited by <see cref="CandidateOrder"/>. Returns false if it was already marked.</summary>
    public bool TryMark(NodeInfo node)
    {
        bool isNew = node.LastGroup != _number;
        node.LastGroup = _number;
        return isNew;
    }

    /// <summary>Gets whether any node might need to be avoided.</summary>
    public bool CanAvoidNodes => Nodes.WithProblem.Count > 0 || Nodes.Failures.HasFailed(_version) || _crashedHost is not null;

    /// <summary>Determines whether a node is a last resort, because it reported a problem or the service keeps failing there.</summary>
    public bool IsAvoided(NodeInfo node) => node.HasProblem || FailuresOf(node) > 0;

    /// <summary>Gets the avoided nodes in the given list, best first.</summary>
    public IEnumerable<NodeInfo> GetAvoided(NodeOrder order) =>
        (_crashedHost is null ? Nodes.Failures.NodesOf(_version) : order.Nodes)
            .Where(static n => !n.HasProblem)
            .Concat(Nodes.WithProblem.Values)
            .Where(n => n.IsReady && IsAvoided(n) && order.Contains(n))
            .OrderBy(RankOf);

    public int ServiceTasksOf(NodeInfo node) => _serviceId.Length == 0 ? 0 : node.GetActiveTaskCount(_serviceId);

    public SpreadRank RankOf(NodeInfo node) =>
        IsBinPacked
            ? new SpreadRank(node.HasProblem, FailuresOf(node), 0, -node.ActiveTasks, node.Id)
            : new SpreadRank(node.HasProblem, FailuresOf(node), ServiceTasksOf(node), node.ActiveTasks, node.Id);

    /// <summary>Gets the weighted sum of a node's scores.</summary>
    public int ScoreOf(NodeInfo node)
    {
        int total = 0;
        for (int i = 0; i < _scores.Length; i++)
        {
            total += _plugins.Score(_scores[i], _context, node) * _weights[i];
        }

        return total;
    }

    /// <summary>Runs the filters against a node. Each rejection is counted, so do not recheck a rejected node.</summary>
    public bool Accepts(NodeInfo node)
    {
        if (_plugins.Filter(_context, node, out int filter) is not { } reason)
        {
            return true;
        }

        _rejections.Add(filter, reason);
        return false;
    }

    /// <summary>
    /// Rechecks a node that was accepted earlier in this group. Placements on other nodes can affect only networks, where the first task
    /// restricts which nodes can follow, and volumes, which may be limited to one node.
    /// </summary>
    public bool StillAccepts(NodeInfo node) =>
        (_context.Requirements.Networks.Length == 0 && _context.Requirements.Volumes.Length == 0) || Accepts(node);

    /// <summary>Explains why no node is suitable. Call it once, when there are no candidates left.</summary>
    public PlacementFailure Explain()
    {
        bool areConnecting = Nodes.Ready.Count == 0 && Nodes.Unready.Nodes.All(static n => n.IsConnecting);
        if (Nodes.Unready.Count > 0)
        {
            _rejections.Add(0, areConnecting ? ReadyFilter.Connecting : ReadyFilter.Reason, Nodes.Unready.Count);
        }

        if (_constrained is { } selected)
        {
            foreach (NodeInfo node in Nodes.Ready.Nodes.Where(n => !selected.Contains(n)))
            {
                Accepts(node);
            }
        }

        return _plugins.Explain(_context, _rejections, areConnecting);
    }

    private int FailuresOf(NodeInfo node)
    {
        int failures = node.Failures is null ? 0 : Nodes.Failures.Weight(node, _version, _now);
        return _crashedHost is not null && node.Node.Description?.Hostname == _crashedHost ? failures + 1 : failures;
    }
}
