// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>A set of keyed timers, ordered by due time and then by key. Not thread-safe.</summary>
internal sealed class TimerQueue<T>
    where T : notnull, IComparable<T>
{
    private readonly SortedSet<(DateTimeOffset Due, T Key)> _order = new(new ByDueThenKey());
    private readonly Dictionary<T, DateTimeOffset> _due = [];

    /// <summary>The earliest due time, or null if no timer is set.</summary>
    public DateTimeOffset? Next => _order.Count == 0 ? null : _order.Min.Due;

    /// <summary>Sets or replaces the timer for a key. A null due time cancels it.</summary>
    public void Set(T key, DateTimeOffset? due)
    {
        if (_due.TryGetValue(key, out DateTimeOffset before))
        {
            if (before == due)
            {
                return;
            }

            _order.Remove((before, key));
            _due.Remove(key);
        }

        if (due is { } time)
        {
            _due.Add(key, time);
            _order.Add((time, key));
        }
    }

    /// <summary>Sets a timer, unless an earlier timer with the same key exists.</summary>
    public void SetEarlier(T key, DateTimeOffset due)
    {
        if (!_due.TryGetValue(key, out DateTimeOffset before) || due < before)
        {
            Set(key, due);
        }
    }

    public bool IsSet(T key) => _due.ContainsKey(key);

    /// <summary>Gets the number of timers that are set.</summary>
    public int Count => _due.Count;

    /// <summary>Removes a timer if it is set.</summary>
    public void Cancel(T key) => Set(key, null);

    /// <summary>Removes and returns one timer that is due.</summary>
    public bool TryTakeDue(DateTimeOffset now, out T key)
    {
        if (_order.Count == 0 || _order.Min.Due > now)
        {
            key = default!;
            return false;
        }

        key = _order.Min.Key;
        Cancel(key);
        return true;
    }

    /// <summary>Removes and returns all timers that are due.</summary>
    public IReadOnlyList<T> TakeDue(DateTimeOffset now)
    {
        List<T>? keys = null;
        while (TryTakeDue(now, out T key))
        {
            (keys ??= []).Add(key);
        }

        return keys ?? (IReadOnlyList<T>)[];
    }

    public void Clear()
    {
        _order.Clear();
        _due.Clear();
    }

    private sealed class ByDueThenKey : IComparer<(DateTimeOffset Due, T Key)>
    {
        // The default string comparer is culture-sensitive.
        private readonly IComparer<T> _keys = StringComparer.Ordinal as IComparer<T> ?? Comparer<T>.Default;

        public int Compare((DateTimeOffset Due, T Key) x, (DateTimeOffset Due, T Key) y)
        {
            int byDue = x.Due.CompareTo(y.Due);
            return byDue != 0 ? byDue : _keys.Compare(x.Key, y.Key);
        }
    }
}

/// <summary>Combines due times from multiple queues.</summary>
internal static class TimerQueue
{
    /// <summary>Returns the earliest non-null time, or null if there is none.</summary>
    public static DateTimeOffset? Earliest(params ReadOnlySpan<DateTimeOffset?> times)
    {
        DateTimeOffset? earliest = null;
        foreach (DateTimeOffset? time in times)
        {
            earliest = earliest is null || time < earliest ? time : earliest;
        }

        return earliest;
    }
}
