// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>Caches, for recently used constraint sets, the ordered list of ready nodes that match.</summary>
/// <remarks>
/// Without this cache, placement would keep scanning past non-matching nodes, which receive none of the group's tasks and so stay at the
/// front of the load order. A list is built the second time its constraint set is used, and the least recently used set is evicted.
/// </remarks>
internal sealed class ConstrainedOrders(NodeSet nodes)
{
    /// <summary>The cache capacity. Each set takes one bit in a per-node mask.</summary>
    public const int MaxSets = 32;

    private readonly Slot[] _slots = new Slot[MaxSets];
    private long _useCount;
    private int _used;

    /// <summary>Gets the nodes that meet the constraints, or null if the set was not cached.</summary>
    public NodeOrder? Find(string key, IReadOnlyList<ConstraintExpression> constraints)
    {
        _useCount++;
        for (int i = 0; i < _used; i++)
        {
            if (_slots[i].Key == key)
            {
                _slots[i].LastUse = _useCount;
                return _slots[i].Order ?? BuildOrder(i);
            }
        }

        int free = _used < MaxSets ? _used++ : Oldest();
        Clear(free);
        _slots[free] = new Slot
        {
            Key = key,
            Constraints = [.. constraints],
            LastUse = _useCount,
        };
        return null;
    }

    /// <summary>Recomputes which constraint sets a node matches. Remove the node from all lists first.</summary>
    public void UpdateSets(NodeInfo node)
    {
        node.ConstraintSets = 0;
        for (int i = 0; i < _used; i++)
        {
            if (_slots[i].Order is not null && _slots[i].Admits(node))
            {
                node.ConstraintSets |= 1u << i;
            }
        }
    }

    public void Add(NodeInfo node)
    {
        for (uint left = node.ConstraintSets; left != 0; left &= left - 1)
        {
            _slots[uint.TrailingZeroCount(left)].Order!.Add(node);
        }
    }

    public void Remove(NodeInfo node)
    {
        for (uint left = node.ConstraintSets; left != 0; left &= left - 1)
        {
            _slots[uint.TrailingZeroCount(left)].Order!.Remove(node);
        }
    }

    private NodeOrder BuildOrder(int at)
    {
        var order = new NodeOrder();
        foreach (NodeInfo node in nodes.Nodes)
        {
            if (_slots[at].Admits(node))
            {
                node.ConstraintSets |= 1u << at;
                if (node.IsReady)
                {
                    order.Add(node);
                }
            }
        }

        _slots[at].Order = order;
        return order;
    }

    private int Oldest()
    {
        int oldest = 0;
        for (int i = 1; i < MaxSets; i++)
        {
            oldest = _slots[i].LastUse < _slots[oldest].LastUse ? i : oldest;
        }

        return oldest;
    }

    private void Clear(int at)
    {
        if (_slots[at].Order is null)
        {
            return;
        }

        foreach (NodeInfo node in nodes.Nodes)
        {
            node.ConstraintSets &= ~(1u << at);
        }
    }

    private struct Slot
    {
        public string Key;
        public ConstraintExpression[] Constraints;
        public NodeOrder? Order;
        public long LastUse;

        public readonly bool Admits(NodeInfo node) => Array.TrueForAll(Constraints, c => c.Matches(node.Node));
    }
}
