// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Store.Trees;

/// <summary>A persistent B+-tree. Each write returns a new tree that shares its unmodified nodes with the original.</summary>
/// <remarks>
/// Each node records the owner token it was created with. Writes with that token mutate it in place, so a batch of writes copies each node
/// only once; switch to a new token to freeze the tree. Concurrent reads are safe, but only one thread at a time may write with a given
/// token. The default value is an empty tree. Sources: Bayer and McCreight 1972; Comer, "The Ubiquitous B-Tree", 1979; path copying as in
/// Driscoll et al., "Making Data Structures Persistent", 1989.
/// </remarks>
internal readonly partial struct Tree<TKey, TValue>
    where TKey : struct, ITreeKey<TKey>
{
    private readonly TreeNode<TKey, TValue>? _root;

    private Tree(TreeNode<TKey, TValue>? root, int count)
    {
        _root = root;
        Count = count;
    }

    public int Count { get; }

    /// <summary>The root node, or null if the tree is empty.</summary>
    public TreeNode<TKey, TValue>? Root => _root;

    public bool TryGet(in TKey key, [System.Diagnostics.CodeAnalysis.MaybeNullWhen(false)] out TValue value)
    {
        if (_root is { } node)
        {
            while (!node.IsLeaf)
            {
                node = node.Children![node.ChildOf(key)];
            }

            int at = node.Search(key, out bool found);
            if (found)
            {
                value = node.Values![at];
                return true;
            }
        }

        value = default;
        return false;
    }

    /// <summary>Adds or replaces an entry.</summary>
    public Tree<TKey, TValue> Set(in TKey key, TValue value, object owner)
    {
        TreeNode<TKey, TValue> root = _root?.Editable(owner) ?? new TreeNode<TKey, TValue>(owner, isLeaf: true);
        bool added = false;
        if (Insert(root, key, value, owner, ref added) is { } right)
        {
            var top = new TreeNode<TKey, TValue>(owner, isLeaf: false);
            top.InsertAt(0, root.Keys[0], default!, root);
            top.InsertAt(1, right.Keys[0], default!, right);
            root = top;
        }

        return new(root, added ? Count + 1 : Count);
    }

    /// <summary>Removes a key. Returns the same tree if the key does not exist.</summary>
    public Tree<TKey, TValue> Remove(in TKey key, object owner)
    {
        if (_root is null || !TryGet(key, out _))
        {
            return this;
        }

        TreeNode<TKey, TValue>? root = _root.Editable(owner);
        Delete(root, key, owner);
        if (!root.IsLeaf && root.Count == 1)
        {
            root = root.Children![0];
        }
        else if (root.Count == 0)
        {
            root = null;
        }

        return new(root, Count - 1);
    }

    /// <summary>Enumerates all entries in order.</summary>
    public Enumerator GetEnumerator() => new(_root, default, hasStart: false);

    /// <summary>Gets the entries at or after the given key, in order.</summary>
    public Range From(in TKey key) => new(_root, key);

    // The node must be editable. If it fills up, it is split and the new right sibling is returned.
    private static TreeNode<TKey, TValue>? Insert(TreeNode<TKey, TValue> node, in TKey key, TValue value, object owner, ref bool added)
    {
        int at;
        if (node.IsLeaf)
        {
            at = node.Search(key, out bool found);
            if (found)
            {
                node.Values![at] = value;
                return null;
            }

            added = true;
            node.InsertAt(at, key, value, null);
        }
        else
        {
            at = node.ChildOf(key);
            TreeNode<TKey, TValue> child = node.Children![at].Editable(owner);
            node.Children[at] = child;
            if (Insert(child, key, value, owner, ref added) is not { } right)
            {
                return null;
            }

            // A separator must be a lower bound for its subtree, so use the new node's first key.
            node.InsertAt(++at, right.Keys[0], default!, right);
        }

        const int Capacity = TreeNode<TKey, TValue>.Capacity;
        if (node.Count < Capacity)
        {
            return null;
        }

        // With ascending inserts the left node never grows again, so leave it mostly full.
        bool isAscending = at == Capacity - 1;
        return node.Split(isAscending ? Capacity - TreeNode<TKey, TValue>.MinItems : Capacity / 2, owner);
    }

    // The node must be editable, and the key must exist in its subtree.
    private static void Delete(TreeNode<TKey, TValue> node, in TKey key, object owner)
    {
        if (node.IsLeaf)
        {
            node.RemoveRange(node.Search(key, out _), 1);
            return;
        }

        int at = node.ChildOf(key);
        TreeNode<TKey, TValue> child = node.Children![at].Editable(owner);
        node.Children[at] = child;
        Delete(child, key, owner);
        if (child.Count < TreeNode<TKey, TValue>.MinItems)
        {
            Rebalance(node, Math.Max(0, at - 1), owner);
        }
    }

    // Merges child i with its right sibling, or redistributes their entries evenly.
    private static void Rebalance(TreeNode<TKey, TValue> node, int i, object owner)
    {
        TreeNode<TKey, TValue> left = node.Children![i].Editable(owner);
        TreeNode<TKey, TValue> right = node.Children[i + 1];
        int total = left.Count + right.Count;
        if (total < TreeNode<TKey, TValue>.Capacity)
        {
            left.Append(right, 0, right.Count);
            node.Children[i] = left;
            node.RemoveRange(i + 1, 1);
            return;
        }

        int half = total / 2;
        if (left.Count < half)
        {
            int move = half - left.Count;
            right = right.Editable(owner);
            left.Append(right, 0, move);
            right.RemoveRange(0, move);
        }
        else
        {
            int move = left.Count - half;
            var all = new TreeNode<TKey, TValue>(owner, left.IsLeaf);
            all.Append(left, half, move);
            all.Append(right, 0, right.Count);
            left.RemoveRange(half, move);
            right = all;
        }

        node.Children[i] = left;
        node.Children[i + 1] = right;
        node.ReplaceKey(i + 1, right.Keys[0]);
    }

    /// <summary>A range of entries starting at a key, for use with <c>foreach</c>.</summary>
    public readonly struct Range
    {
        private readonly TreeNode<TKey, TValue>? _root;
        private readonly TKey _start;

        internal Range(TreeNode<TKey, TValue>? root, in TKey start)
        {
            _root = root;
            _start = start;
        }

        public Enumerator GetEnumerator() => new(_root, _start, hasStart: true);
    }

    /// <summary>
    /// Enumerates entries leaf by leaf, seeking from the root to find each next leaf. This costs one lookup per leaf but needs no stack.
    /// </summary>
    public struct Enumerator
    {
        private readonly TreeNode<TKey, TValue>? _root;
        private TreeNode<TKey, TValue>? _leaf;
        private int _at;

        internal Enumerator(TreeNode<TKey, TValue>? root, in TKey start, bool hasStart)
        {
            _root = root;
            if (hasStart)
            {
                Seek(start, after: false);
            }
            else
            {
                _leaf = root is null ? null : Leftmost(root);
            }

            _at--;
        }

        public readonly TKey Key => _leaf!.Keys[_at];

        public readonly TValue Value => _leaf!.Values![_at];

        public readonly KeyValuePair<TKey, TValue> Current => new(Key, Value);

        public bool MoveNext()
        {
            if (_leaf is null)
            {
                return false;
            }

            if (++_at < _leaf.Count)
            {
                return true;
            }

            if (_leaf.Count == 0)
            {
                return false;
            }

            Seek(_leaf.Keys[_leaf.Count - 1], after: true);
            return _leaf is not null;
        }

        private static TreeNode<TKey, TValue> Leftmost(TreeNode<TKey, TValue> node)
        {
            while (!node.IsLeaf)
            {
                node = node.Children![0];
            }

            return node;
        }

        // Moves to the first key at or after the given key, or strictly after it if "after" is set.
        private void Seek(in TKey key, bool after)
        {
            TreeNode<TKey, TValue>? node = _root;
            TreeNode<TKey, TValue>? next = null;
            while (node is { IsLeaf: false })
            {
                int i = node.ChildOf(key);
                next = i + 1 < node.Count ? node.Children![i + 1] : next;
                node = node.Children![i];
            }

            _leaf = node;
            _at = 0;
            if (node is null)
            {
                return;
            }

            _at = node.Search(key, out bool found);
            if (found && after)
            {
                _at++;
            }

            if (_at == node.Count)
            {
                _leaf = next is null ? null : Leftmost(next);
                _at = 0;
            }
        }
    }
}
