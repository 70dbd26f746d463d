// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;

namespace Swarm.Manager;

/// <summary>A deduplicating FIFO queue for controllers: add keys in <c>OnChanged</c>, and process them in <c>Reconcile</c>.</summary>
/// <remarks>Its size is bounded by the number of distinct keys. Not thread-safe.</remarks>
public sealed class WorkQueue<T>
    where T : notnull
{
    private readonly Queue<T> _order = new();
    private readonly HashSet<T> _members = [];

    /// <summary>Gets the number of items.</summary>
    public int Count => _order.Count;

    /// <summary>Adds an item, unless the queue already contains it.</summary>
    public void Add(T item)
    {
        if (_members.Add(item))
        {
            _order.Enqueue(item);
        }
    }

    /// <summary>Checks whether the queue contains an item.</summary>
    public bool Contains(T item) => _members.Contains(item);

    /// <summary>Gets the first item without removing it.</summary>
    internal bool TryPeek([MaybeNullWhen(false)] out T item) => _order.TryPeek(out item);

    /// <summary>Removes and returns the first item.</summary>
    public bool TryTake([MaybeNullWhen(false)] out T item)
    {
        if (!_order.TryDequeue(out item))
        {
            return false;
        }

        _members.Remove(item);
        return true;
    }

    /// <summary>Processes and removes the items in order, including any that are added along the way.</summary>
    /// <param name="state">Passed to the function, so that it can be static and avoid allocating.</param>
    /// <param name="tryProcess">Returns false if the turn is full, which keeps the item first. Must not remove or reorder items.</param>
    /// <returns>False if items remain for the next turn.</returns>
    public bool TryProcessAll<TState>(TState state, Func<TState, T, bool> tryProcess)
    {
        ArgumentNullException.ThrowIfNull(tryProcess);
        while (TryPeek(out T? item))
        {
            if (!tryProcess(state, item))
            {
                return false;
            }

            TryTake(out _);
        }

        return true;
    }

    /// <summary>Moves the first item to the end, so that a busy item cannot starve the others.</summary>
    public void Rotate()
    {
        if (_order.Count > 1)
        {
            _order.Enqueue(_order.Dequeue());
        }
    }
}
