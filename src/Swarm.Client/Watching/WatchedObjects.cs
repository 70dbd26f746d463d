// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Client;

/// <summary>
/// Tracks the objects a watch has reported, and turns listings and events into changes with no gaps or duplicates across reconnects. Memory
/// is bounded by the number of matching objects. Deterministic and not thread-safe.
/// </summary>
/// <remarks>
/// Each object is reported as Existing or Created, then as Updated any number of times, and finally as Removed at most once.
/// </remarks>
/// <param name="includeExisting">Whether to report the objects in the initial listing.</param>
internal sealed class WatchedObjects<T>(bool includeExisting)
    where T : class, IStoreObject
{
    private readonly Dictionary<string, T> _objects = new(StringComparer.Ordinal);

    // Objects changed by the current log entry. After an interruption, the manager resends all of that entry's events.
    private readonly HashSet<string> _inEntry = new(StringComparer.Ordinal);

    // Objects that disappeared between two listings. The watch may still deliver stale events for them.
    private HashSet<string> _missing = [];

    /// <summary>Gets whether a full listing has been processed.</summary>
    public bool IsListed { get; private set; }

    /// <summary>Processes a full listing of the matching objects, which must have been read after the watch opened.</summary>
    /// <returns>The differences from what has already been reported.</returns>
    public IReadOnlyList<ObjectChange<T>> Replace(IReadOnlyList<T> listed)
    {
        var changes = new List<ObjectChange<T>>();
        var ids = new HashSet<string>(listed.Select(static o => o.Id), StringComparer.Ordinal);
        _missing = [.. _objects.Keys.Where(id => !ids.Contains(id))];
        foreach (string id in _missing.Order(StringComparer.Ordinal))
        {
            _objects.Remove(id, out T? last);
            changes.Add(new ObjectChange<T>(ObjectChangeKind.Removed, last!));
        }

        _inEntry.Clear();
        foreach (T o in listed)
        {
            if (Put(o) is { } change)
            {
                changes.Add(IsListed ? change : change with { Kind = ObjectChangeKind.Existing });
            }
        }

        _inEntry.Clear();
        bool isReported = IsListed || includeExisting;
        IsListed = true;
        return isReported ? changes : [];
    }

    /// <summary>Processes a watch event.</summary>
    /// <param name="action">The event kind.</param>
    /// <param name="o">The object after the event, or its last state if it was removed.</param>
    /// <returns>The change, or null if an earlier listing or event already covered it.</returns>
    public ObjectChange<T>? Apply(WatchActionKind action, T o)
    {
        if (action != WatchActionKind.WatchActionRemove)
        {
            return _missing.Contains(o.Id) ? null : Put(o);
        }

        if (!_objects.Remove(o.Id))
        {
            return null;
        }

        _inEntry.Add(o.Id);
        return new ObjectChange<T>(ObjectChangeKind.Removed, o);
    }

    /// <summary>Marks the current log entry as complete. Its events will not be resent.</summary>
    public void EndEntry() => _inEntry.Clear();

    private ObjectChange<T>? Put(T o)
    {
        bool isInEntry = _inEntry.Contains(o.Id);
        if (!_objects.TryGetValue(o.Id, out T? previous))
        {
            // IDs are never reused, so an object that this log entry removed must not reappear.
            return isInEntry ? null : Store(o, null);
        }

        // A log entry can change an object twice, giving both changes the same version.
        bool isNewer = VersionOf(o) > VersionOf(previous) || (isInEntry && !o.Equals(previous));
        return isNewer ? Store(o, previous) : null;
    }

    private ObjectChange<T> Store(T o, T? previous)
    {
        _objects[o.Id] = o;
        _inEntry.Add(o.Id);
        return new ObjectChange<T>(previous is null ? ObjectChangeKind.Created : ObjectChangeKind.Updated, o, previous);
    }

    private static ulong VersionOf(T o) => o.Meta?.Version?.Index ?? 0;
}
