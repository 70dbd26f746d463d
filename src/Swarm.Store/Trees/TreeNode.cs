// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Store.Trees;

/// <summary>A <see cref="Tree{TKey, TValue}"/> node. Leaves hold one value per key, and branches hold one child per key.</summary>
/// <remarks>
/// In a branch, key i is greater than every key under child i-1 and less than or equal to every key under child i. Lookups ignore key 0. It
/// is arbitrary in a parent's first child and otherwise equals the parent's separator, so branches can be merged without fixing up keys.
/// The key array is copy-on-write, because most writes replace only a value or a child.
/// </remarks>
internal sealed class TreeNode<TKey, TValue>
    where TKey : struct, ITreeKey<TKey>
{
    public const int Capacity = 32;
    public const int MinItems = Capacity / 4;

    // Only the holder of this token may mutate the node in place.
    private readonly object _owner;

    private TKey[] _keys;
    private bool _sharesKeys;

    public TreeNode(object owner, bool isLeaf)
    {
        _owner = owner;
        _keys = new TKey[Capacity];
        if (isLeaf)
        {
            Values = new TValue[Capacity];
        }
        else
        {
            Children = new TreeNode<TKey, TValue>[Capacity];
        }
    }

    private TreeNode(object owner, TreeNode<TKey, TValue> source)
    {
        _owner = owner;
        _keys = source._keys;
        _sharesKeys = source._sharesKeys = true;
        Count = source.Count;
        Values = (TValue[]?)source.Values?.Clone();
        Children = (TreeNode<TKey, TValue>[]?)source.Children?.Clone();
    }

    public int Count { get; private set; }

    public ReadOnlySpan<TKey> Keys => _keys;

    public TValue[]? Values { get; }

    public TreeNode<TKey, TValue>[]? Children { get; }

    public bool IsLeaf => Values is not null;

    /// <summary>Returns this node if it belongs to the owner, or a mutable copy otherwise.</summary>
    public TreeNode<TKey, TValue> Editable(object owner) => ReferenceEquals(_owner, owner) ? this : new(owner, this);

    /// <summary>
    /// Searches a leaf for the first key greater than or equal to the given key, and reports whether it is an exact match.
    /// </summary>
    public int Search(in TKey key, out bool found)
    {
        int low = 0;
        int high = Count - 1;
        while (low <= high)
        {
            int middle = (low + high) >>> 1;
            int order = TKey.Compare(_keys[middle], key);
            if (order == 0)
            {
                found = true;
                return middle;
            }

            if (order < 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle - 1;
            }
        }

        found = false;
        return low;
    }

    /// <summary>Searches a branch for the child whose range covers the key.</summary>
    public int ChildOf(in TKey key)
    {
        int low = 1;
        int high = Count - 1;
        while (low <= high)
        {
            int middle = (low + high) >>> 1;
            if (TKey.Compare(_keys[middle], key) <= 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle - 1;
            }
        }

        return high;
    }

    public void ReplaceKey(int at, in TKey key) => EditableKeys()[at] = key;

    public void InsertAt(int at, in TKey key, TValue value, TreeNode<TKey, TValue>? child)
    {
        TKey[] keys = EditableKeys();
        Array.Copy(keys, at, keys, at + 1, Count - at);
        keys[at] = key;
        if (Values is { } values)
        {
            Array.Copy(values, at, values, at + 1, Count - at);
            values[at] = value;
        }
        else
        {
            Array.Copy(Children!, at, Children!, at + 1, Count - at);
            Children![at] = child!;
        }

        Count++;
    }

    public void RemoveRange(int at, int length)
    {
        int tail = Count - at - length;
        TKey[] keys = EditableKeys();
        Array.Copy(keys, at + length, keys, at, tail);
        Array.Clear(keys, at + tail, length);
        if (Values is { } values)
        {
            Array.Copy(values, at + length, values, at, tail);
            Array.Clear(values, at + tail, length);
        }
        else
        {
            Array.Copy(Children!, at + length, Children!, at, tail);
            Array.Clear(Children!, at + tail, length);
        }

        Count -= length;
    }

    public void Append(TreeNode<TKey, TValue> from, int at, int length)
    {
        Array.Copy(from._keys, at, EditableKeys(), Count, length);
        if (Values is { } values)
        {
            Array.Copy(from.Values!, at, values, Count, length);
        }
        else
        {
            Array.Copy(from.Children!, at, Children!, Count, length);
        }

        Count += length;
    }

    /// <summary>Keeps the leading entries and moves the rest to a new right sibling.</summary>
    public TreeNode<TKey, TValue> Split(int keep, object owner)
    {
        var right = new TreeNode<TKey, TValue>(owner, IsLeaf);
        right.Append(this, keep, Count - keep);
        RemoveRange(keep, Count - keep);
        return right;
    }

    private TKey[] EditableKeys()
    {
        if (_sharesKeys)
        {
            _keys = (TKey[])_keys.Clone();
            _sharesKeys = false;
        }

        return _keys;
    }
}
