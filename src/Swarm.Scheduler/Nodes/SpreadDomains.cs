// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>Caches, for recently used spread preferences, the nodes grouped by their values for those labels.</summary>
/// <remarks>Services usually spread over the same few labels. Without this cache, placing each of them would visit every node.</remarks>
internal sealed class SpreadDomains(NodeSet nodes)
{
    // Each cached tree makes every change of a node's load slower.
    private const int MaxTrees = 8;

    private readonly List<DomainTree> _trees = [];

    public DomainTree Find(NodeAttribute[] labels)
    {
        foreach (DomainTree cached in _trees)
        {
            if (cached.Labels.AsSpan().SequenceEqual(labels))
            {
                return cached;
            }
        }

        if (_trees.Count == MaxTrees)
        {
            _trees.RemoveAt(0);
        }

        var tree = new DomainTree(labels, nodes.Nodes);
        _trees.Add(tree);
        return tree;
    }

    /// <summary>Forgets all trees, because a node has joined or left, or its labels may have changed.</summary>
    public void Clear() => _trees.Clear();

    public void Add(NodeInfo node)
    {
        foreach (DomainTree tree in _trees)
        {
            tree.LeafOf(node).Ready.Add(node);
        }
    }

    public void Remove(NodeInfo node)
    {
        foreach (DomainTree tree in _trees)
        {
            tree.LeafOf(node).Ready.Remove(node);
        }
    }
}

/// <summary>All nodes, grouped by the value of one label at each level.</summary>
internal sealed class DomainTree
{
    private readonly Dictionary<NodeInfo, Domain> _leaves = [];

    public DomainTree(NodeAttribute[] labels, IEnumerable<NodeInfo> nodes)
    {
        Labels = labels;
        foreach (NodeInfo node in nodes)
        {
            Domain domain = Root;
            foreach (NodeAttribute label in labels)
            {
                string value = label.Of(node.Node) ?? "";
                if (!domain.Children.TryGetValue(value, out Domain? child))
                {
                    child = new Domain(domain, Count++);
                    domain.Children.Add(value, child);
                }

                domain = child;
            }

            _leaves.Add(node, domain);
            if (node.IsReady)
            {
                domain.Ready.Add(node);
            }
        }
    }

    public NodeAttribute[] Labels { get; }

    public Domain Root { get; } = new(parent: null, number: 0);

    /// <summary>Gets the number of domains at all levels.</summary>
    public int Count { get; private set; } = 1;

    public Domain LeafOf(NodeInfo node) => _leaves[node];
}

/// <summary>The nodes that have the same values for the first labels of a <see cref="DomainTree"/>, such as a zone or a rack in it.</summary>
internal sealed class Domain(Domain? parent, int number)
{
    public Domain? Parent => parent;

    /// <summary>Gets a number that is unique in the tree, and less than its <see cref="DomainTree.Count"/>.</summary>
    public int Number => number;

    public SortedList<string, Domain> Children { get; } = new(StringComparer.Ordinal);

    /// <summary>Gets the ready nodes. Only a domain without children has any.</summary>
    public NodeOrder Ready { get; } = new();
}
