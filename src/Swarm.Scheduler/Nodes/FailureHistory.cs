// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>A bounded history of which service versions recently failed on which nodes.</summary>
internal sealed class FailureHistory(PlacementOptions options)
{
    private static readonly SortedDictionary<string, NodeInfo> NoNodes = new(StringComparer.Ordinal);

    private readonly Queue<(NodeInfo Node, ServiceVersion Version, string TaskId, DateTimeOffset At)> _order = new();
    private readonly Dictionary<ServiceVersion, SortedDictionary<string, NodeInfo>> _nodes = [];

    /// <summary>Records a task failure on a node, if it falls within the failure window.</summary>
    /// <remarks>A failure that the node is certain to repeat reaches the threshold on its own.</remarks>
    public void Add(NodeInfo node, ServiceVersion version, string taskId, bool willRepeat, DateTimeOffset at, DateTimeOffset now)
    {
        RemoveOld(now);
        int weight = willRepeat ? options.FailureThreshold : 1;
        if (at <= now - options.FailureWindow || !(node.Failures ??= new FailureList()).Add(version, taskId, at, weight))
        {
            return;
        }

        if (!_nodes.TryGetValue(version, out SortedDictionary<string, NodeInfo>? nodes))
        {
            nodes = new SortedDictionary<string, NodeInfo>(StringComparer.Ordinal);
            _nodes.Add(version, nodes);
        }

        nodes[node.Id] = node;
        _order.Enqueue((node, version, taskId, at));
    }

    /// <summary>Gets a service version's recent failure count on a node, or 0 if it is below the threshold.</summary>
    public int Weight(NodeInfo node, ServiceVersion? version, DateTimeOffset now)
    {
        int count = version is { } v && node.Failures is { } failures ? failures.Count(v, now - options.FailureWindow) : 0;
        return count >= options.FailureThreshold ? count : 0;
    }

    /// <summary>Determines whether a service version has failed on any node.</summary>
    public bool HasFailed(ServiceVersion? version) => version is { } v && _nodes.ContainsKey(v);

    /// <summary>Gets the nodes where a service version has failed, ordered by ID.</summary>
    public IEnumerable<NodeInfo> NodesOf(ServiceVersion? version) =>
        (version is { } v ? _nodes.GetValueOrDefault(v) : null)?.Values ?? NoNodes.Values;

    // Timestamps can arrive out of order, which only delays the eviction of an expired entry.
    private void RemoveOld(DateTimeOffset now)
    {
        while (
            _order.TryPeek(out (NodeInfo Node, ServiceVersion Version, string TaskId, DateTimeOffset At) oldest)
            && (oldest.At <= now - options.FailureWindow || _order.Count >= options.MaxRememberedFailures)
        )
        {
            _order.Dequeue();
            if (
                oldest.Node.Failures!.Remove(oldest.Version, oldest.TaskId)
                && _nodes.TryGetValue(oldest.Version, out SortedDictionary<string, NodeInfo>? nodes)
                && nodes.Remove(oldest.Node.Id)
                && nodes.Count == 0
            )
            {
                _nodes.Remove(oldest.Version);
            }
        }
    }
}

/// <summary>One node's failed tasks and their failure times, grouped by service version.</summary>
internal sealed class FailureList
{
    private readonly Dictionary<ServiceVersion, List<(string TaskId, DateTimeOffset At, int Weight)>> _failures = [];

    public bool IsEmpty => _failures.Count == 0;

    /// <summary>Records a task failure. Returns false if it was already recorded.</summary>
    public bool Add(ServiceVersion version, string taskId, DateTimeOffset at, int weight)
    {
        if (!_failures.TryGetValue(version, out var list))
        {
            list = [];
            _failures.Add(version, list);
        }

        if (list.Exists(f => f.TaskId == taskId))
        {
            return false;
        }

        list.Add((taskId, at, weight));
        return true;
    }

    /// <summary>Removes a failure. Returns true if it was the last failure of its service version.</summary>
    public bool Remove(ServiceVersion version, string taskId)
    {
        if (!_failures.TryGetValue(version, out var list))
        {
            return false;
        }

        list.RemoveAll(f => f.TaskId == taskId);
        return list.Count == 0 && _failures.Remove(version);
    }

    public int Count(ServiceVersion version, DateTimeOffset after) =>
        _failures.TryGetValue(version, out var list) ? int.CreateSaturating(list.Sum(f => f.At > after ? f.Weight : 0L)) : 0;
}
