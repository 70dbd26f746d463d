// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>Remembers which service versions recently failed on which nodes. The number of failures is limited.</summary>
internal sealed class FailureMemory(PlacementOptions options)
{
    private static readonly SortedDictionary<string, NodeInfo> NoNodes = new(StringComparer.Ordinal);

    private readonly Queue<(NodeInfo Node, ServiceVersion Version, string TaskId, DateTimeOffset At)> _order = new();
    private readonly Dictionary<ServiceVersion, SortedDictionary<string, NodeInfo>> _nodes = [];

    /// <summary>Adds the failure of a task on a node, if the failure is recent.</summary>
    public void Add(NodeInfo node, ServiceVersion version, string taskId, DateTimeOffset at, DateTimeOffset now)
    {
        RemoveOld(now);
        if (at <= now - options.FailureWindow || !(node.Failures ??= new FailureList()).Add(version, taskId, at))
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

    /// <summary>
    /// Gets the number of recent failures of a service version on a node. Returns 0 if the number is below the threshold.
    /// </summary>
    public int Weight(NodeInfo node, ServiceVersion? version, DateTimeOffset now)
    {
        int count = version is { } v && node.Failures is { } failures ? failures.Count(v, now - options.FailureWindow) : 0;
        return count >= options.FailureThreshold ? count : 0;
    }

    /// <summary>Whether a service version failed on any node.</summary>
    public bool HasFailed(ServiceVersion? version) => version is { } v && _nodes.ContainsKey(v);

    /// <summary>Gets the nodes on which a service version failed, ordered by id.</summary>
    public IEnumerable<NodeInfo> NodesOf(ServiceVersion? version) =>
        (version is { } v ? _nodes.GetValueOrDefault(v) : null)?.Values ?? NoNodes.Values;

    // The reported times can be out of order. Then an old failure is removed a little later.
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

/// <summary>The remembered failures of one node: for each service version, the failed tasks and their times.</summary>
internal sealed class FailureList
{
    private readonly Dictionary<ServiceVersion, List<(string TaskId, DateTimeOffset At)>> _failures = [];

    public bool IsEmpty => _failures.Count == 0;

    /// <summary>Adds the failure of a task. Returns false if it was already added.</summary>
    public bool Add(ServiceVersion version, string taskId, DateTimeOffset at)
    {
        if (!_failures.TryGetValue(version, out List<(string TaskId, DateTimeOffset At)>? list))
        {
            list = [];
            _failures.Add(version, list);
        }

        if (list.Exists(f => f.TaskId == taskId))
        {
            return false;
        }

        list.Add((taskId, at));
        return true;
    }

    /// <summary>Removes a failure. Returns true if it was the last failure of its service version.</summary>
    public bool Remove(ServiceVersion version, string taskId)
    {
        if (!_failures.TryGetValue(version, out List<(string TaskId, DateTimeOffset At)>? list))
        {
            return false;
        }

        list.RemoveAll(f => f.TaskId == taskId);
        return list.Count == 0 && _failures.Remove(version);
    }

    public int Count(ServiceVersion version, DateTimeOffset after) =>
        _failures.TryGetValue(version, out List<(string TaskId, DateTimeOffset At)>? list) ? list.Count(f => f.At > after) : 0;
}
