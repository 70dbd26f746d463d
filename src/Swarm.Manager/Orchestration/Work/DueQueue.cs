// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;

namespace Swarm.Orchestration.Work;

/// <summary>Items with a due time, earliest first. Each item has only one due time. Not thread-safe.</summary>
internal sealed class DueQueue<T>
    where T : notnull, IComparable<T>
{
    private readonly SortedSet<(DateTimeOffset Due, T Item)> _order = [];
    private readonly Dictionary<T, DateTimeOffset> _times = [];

    /// <summary>The earliest due time. Null if the queue is empty.</summary>
    public DateTimeOffset? Next => _order.Count == 0 ? null : _order.Min.Due;

    /// <summary>Sets or replaces the due time of an item. Null removes the item.</summary>
    public void Set(T item, DateTimeOffset? due)
    {
        if (_times.TryGetValue(item, out DateTimeOffset old))
        {
            if (old == due)
            {
                return;
            }

            _order.Remove((old, item));
            _times.Remove(item);
        }

        if (due is { } time)
        {
            _times.Add(item, time);
            _order.Add((time, item));
        }
    }

    /// <summary>Removes and returns one item that is due.</summary>
    public bool TryTake(DateTimeOffset now, [MaybeNullWhen(false)] out T item)
    {
        if (_order.Count == 0 || _order.Min.Due > now)
        {
            item = default;
            return false;
        }

        item = _order.Min.Item;
        _order.Remove(_order.Min);
        _times.Remove(item);
        return true;
    }
}
