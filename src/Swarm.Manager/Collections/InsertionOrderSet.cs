// SPDX-License-Identifier: Apache-2.0
using System.Collections;

namespace Swarm.Manager;

/// <summary>A set that preserves insertion order. Not thread-safe.</summary>
internal sealed class InsertionOrderSet<T> : IEnumerable<T>
    where T : notnull
{
    private readonly HashSet<T> _set = [];
    private readonly List<T> _order = [];

    /// <summary>The number of items.</summary>
    public int Count => _order.Count;

    /// <summary>Checks whether the set contains an item.</summary>
    public bool Contains(T item) => _set.Contains(item);

    /// <summary>Appends an item unless it is already in the set.</summary>
    public void Add(T item)
    {
        if (_set.Add(item))
        {
            _order.Add(item);
        }
    }

    /// <summary>
    /// Calls a function for each item in order, and removes the item if the function returns true. The function must not change the set.
    /// </summary>
    public void RemoveWhere(Func<T, bool> visit)
    {
        int kept = 0;
        for (int i = 0; i < _order.Count; i++)
        {
            T item = _order[i];
            if (visit(item))
            {
                _set.Remove(item);
            }
            else
            {
                _order[kept++] = item;
            }
        }

        _order.RemoveRange(kept, _order.Count - kept);
    }

    public IEnumerator<T> GetEnumerator() => _order.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
