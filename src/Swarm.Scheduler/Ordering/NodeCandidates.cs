// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>Finds the best node by rank.</summary>
/// <param name="group">The task group.</param>
/// <param name="nodes">The nodes that have not yet received a task from this group, best first.</param>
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

    /// <summary>Adds a node from outside the presorted sequence, at its current rank.</summary>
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

/// <summary>Supplies the best node for each successive task in a group.</summary>
internal interface ICandidates
{
    /// <summary>
    /// Takes the best node that passes all filters. Returns null if there is none, at which point all rejections have been counted.
    /// </summary>
    NodeInfo? Take();

    /// <summary>Puts back the most recently taken node, so that it can receive more of the group's tasks.</summary>
    /// <param name="hasNewTask">Whether a task was placed on the node, changing its free resources.</param>
    void Return(NodeInfo node, bool hasNewTask);
}
