// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Store.Trees;

/// <summary>
/// Traverses a tree in key order, pausing before each subtree so that the caller can skip it. This type is not thread-safe.
/// </summary>
internal sealed class TreeCursor<TKey, TValue>
    where TKey : struct, ITreeKey<TKey>
{
    // The path from the root, with the cursor's position in each node.
    private readonly Stack<(TreeNode<TKey, TValue> Node, int At)> _path = new();
    private readonly int _levels;

    // The current entry's key, or the current subtree's lower bound if known.
    private TKey _key;
    private bool _hasKey;

    /// <summary>Creates a cursor at the root of a tree.</summary>
    public TreeCursor(Tree<TKey, TValue> tree)
    {
        Subtree = tree.Root;
        IsAtEnd = tree.Root is null;
        for (TreeNode<TKey, TValue>? node = tree.Root; node is not null; node = node.IsLeaf ? null : node.Children![0])
        {
            _levels++;
        }
    }

    /// <summary>Whether the cursor has passed the last entry.</summary>
    public bool IsAtEnd { get; private set; }

    /// <summary>The current subtree, or null if the cursor is at an entry or at the end.</summary>
    public TreeNode<TKey, TValue>? Subtree { get; private set; }

    /// <summary>The height of the current subtree, or 0 at an entry.</summary>
    public int Height => _levels - _path.Count;

    /// <summary>The key of the current entry. Valid only at an entry.</summary>
    public TKey Key => _key;

    /// <summary>The value of the current entry. Valid only at an entry.</summary>
    public TValue Value
    {
        get
        {
            (TreeNode<TKey, TValue> leaf, int at) = _path.Peek();
            return leaf.Values![at];
        }
    }

    /// <summary>Compares the positions of two cursors. The end comes after all other positions.</summary>
    public int CompareTo(TreeCursor<TKey, TValue> other)
    {
        if (IsAtEnd || other.IsAtEnd)
        {
            return IsAtEnd.CompareTo(other.IsAtEnd);
        }

        if (_hasKey && other._hasKey)
        {
            return TKey.Compare(_key, other._key);
        }

        // A cursor without a key is still at the start of its tree, so it comes first.
        return _hasKey.CompareTo(other._hasKey);
    }

    /// <summary>Moves to the first child or entry of the current subtree.</summary>
    public void Enter() => MoveTo(Subtree!, 0);

    /// <summary>Moves past the current subtree or entry.</summary>
    public void Skip()
    {
        while (_path.TryPop(out (TreeNode<TKey, TValue> Node, int At) position))
        {
            if (position.At + 1 < position.Node.Count)
            {
                MoveTo(position.Node, position.At + 1);
                return;
            }
        }

        Subtree = null;
        IsAtEnd = true;
    }

    private void MoveTo(TreeNode<TKey, TValue> node, int at)
    {
        _path.Push((node, at));
        Subtree = node.IsLeaf ? null : node.Children![at];

        // A branch has no valid key for its first child, which inherits the branch's lower bound instead.
        if (node.IsLeaf || at > 0)
        {
            _key = node.Keys[at];
            _hasKey = true;
        }
    }
}
