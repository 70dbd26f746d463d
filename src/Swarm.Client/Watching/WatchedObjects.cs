// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Client;

/// <summary>
/// The objects that a watch has reported. It converts lists and events into changes, so that no change is repeated or missing after a new
/// connection. Its size is limited by the number of matching objects. A deterministic state machine, not thread-safe.
/// </summary>
/// <remarks>Each object is first Existing or Created, then Updated any number of times, and at most once Removed.</remarks>
/// <param name="includeExisting">True to report the objects of the first list.</param>
internal sealed class WatchedObjects<T>(bool includeExisting)
    where T : class, IStoreObject
{
    private readonly Dictionary<string, T> _objects = new(StringComparer.Ordinal);

    // The objects that the current log entry has changed. After an interruption, a manager sends all events of this entry again.
    private readonly HashSet<string> _inEntry = new(StringComparer.Ordinal);

    // The objects that disappeared between two lists. The watch can later send older events of these objects.
    private HashSet<string> _missing = [];

    /// <summary>Gets whether a complete list was processed.</summary>
    public bool IsListed { get; private set; }

    /// <summary>Processes a complete list of the matching objects. The watch must be open before the list is read.</summary>
    /// <returns>The differences to the reported objects.</returns>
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

    /// <summary>Processes an event of the watch.</summary>
    /// <param name="action">The kind of the event.</param>
    /// <param name="o">The object after the event. For a removal, its last state.</param>
    /// <returns>The change. Null if a list or an event has already contained it.</returns>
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

    /// <summary>Ends a log entry. The watch never sends its events again.</summary>
    public void EndEntry() => _inEntry.Clear();

    private ObjectChange<T>? Put(T o)
    {
        bool isInEntry = _inEntry.Contains(o.Id);
        if (!_objects.TryGetValue(o.Id, out T? previous))
        {
            // Ids are used only once. So an object that the entry has removed cannot return.
            return isInEntry ? null : Store(o, null);
        }

        // An entry can change an object twice. Both changes have the same version.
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
