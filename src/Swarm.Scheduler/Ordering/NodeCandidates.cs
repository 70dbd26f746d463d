// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>Finds the best node by rank.</summary>
/// <param name="group">The group of tasks.</param>
/// <param name="nodes">Nodes that got no task of this group yet, best first.</param>
internal sealed class NodeCandidates(GroupContext group, IEnumerable<NodeInfo> nodes) : ICandidates
{
    private readonly IEnumerator<NodeInfo> _nodes = nodes.GetEnumerator();
    private readonly PriorityQueue<NodeInfo, SpreadRank> _returned = new();
    private NodeInfo? _next;

    public NodeInfo? Take()
    {
        while (TakeFirst() is { } node)
        {
            if (group.Accepts(node))
            {
                return node;
            }
        }

        return null;
    }

    public void Return(NodeInfo node, bool hasNewTask) => Add(node);

    /// <summary>Adds a node that has its own place in the ranking.</summary>
    public void Add(NodeInfo node) => _returned.Enqueue(node, group.RankOf(node));

    private NodeInfo? TakeFirst()
    {
        _next ??= _nodes.MoveNext() ? _nodes.Current : null;
        if (_returned.TryPeek(out _, out SpreadRank rank) && (_next is null || rank.CompareTo(group.RankOf(_next)) < 0))
        {
            return _returned.Dequeue();
        }

        NodeInfo? first = _next;
        _next = null;
        return first;
    }
}

/// <summary>Finds the best node for each task of a group while the group is placed.</summary>
internal interface ICandidates
{
    /// <summary>Takes the best node that all filters accept. Null if there is none. Then all rejections are counted.</summary>
    NodeInfo? Take();

    /// <summary>Returns the node that was taken last, because it can get more tasks of the group.</summary>
    /// <param name="hasNewTask">Whether the node received a task. Otherwise its free resources did not change.</param>
    void Return(NodeInfo node, bool hasNewTask);
}
