// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.State;

/// <summary>
/// Defers removing a namespace's IPVS destinations, since removal breaks open connections. A destination is first set to weight 0 to stop
/// new connections, then removed after the drain time. Only rewrites the change list and performs no I/O. Not thread-safe.
/// </summary>
internal sealed class Draining(TimeSpan time)
{
    private readonly Dictionary<object, (DestinationEntry Entry, DateTimeOffset Since, bool IsGoing)> _disabled = [];

    /// <summary>When the next removal is due, or null if none is pending.</summary>
    public DateTimeOffset? NextRemoval =>
        _disabled.Values.Where(static q => q.IsGoing).Select(q => (DateTimeOffset?)(q.Since + time)).Min();

    /// <summary>The destinations that are still in the kernel, but no longer in the desired state.</summary>
    public IEnumerable<KernelEntry> PendingRemovals => _disabled.Values.Where(static q => q.IsGoing).Select(static q => q.Entry);

    /// <summary>
    /// Filters draining destinations out of the current state so that they don't register as drift. Stops tracking any that were removed
    /// externally.
    /// </summary>
    /// <returns>The entries without draining destinations.</returns>
    public List<KernelEntry> ExcludeDraining(IReadOnlyCollection<KernelEntry> present)
    {
        HashSet<object> going = [.. PendingRemovals.Select(static g => g.Key)];
        List<KernelEntry> rest = [.. present.Where(e => !going.Remove(e.Key))];
        foreach (object gone in going)
        {
            _disabled.Remove(gone);
        }

        return rest;
    }

    /// <summary>Turns premature destination removals into zero-weight updates, and adds the removals that are now due.</summary>
    /// <param name="changes">The changes needed to reach the desired state.</param>
    /// <returns>The changes to apply now.</returns>
    public List<KernelChange> DelayRemovals(IReadOnlyList<KernelChange> changes, DateTimeOffset now)
    {
        var held = new List<KernelChange>(changes.Count);
        foreach (KernelChange change in changes)
        {
            if (change.Entry is DestinationEntry entry && DelayRemovals(change, entry, now) is { } step)
            {
                held.Add(step);
            }
            else if (change.Before is ServiceEntry service && change.After is null)
            {
                // Removing a service also removes its destinations.
                var keysOfService = _disabled.Where(q => q.Value.Entry.Service == service.Service.Key).Select(static q => q.Key).ToArray();
                foreach (object key in keysOfService)
                {
                    _disabled.Remove(key);
                }

                held.Add(change);
            }
            else if (change.Entry is not DestinationEntry)
            {
                held.Add(change);
            }
        }

        foreach ((object key, (DestinationEntry gone, DateTimeOffset since, bool isGoing)) in _disabled.ToArray())
        {
            if (isGoing && since + time <= now)
            {
                _disabled.Remove(key);
                held.Add(new KernelChange(gone, null));
            }
        }

        return held;
    }

    private KernelChange? DelayRemovals(KernelChange change, DestinationEntry entry, DateTimeOffset now)
    {
        bool isKnown = _disabled.TryGetValue(entry.Key, out (DestinationEntry Entry, DateTimeOffset Since, bool IsGoing) disabled);
        if (change.After is null)
        {
            if ((isKnown ? disabled.Since : now) + time <= now)
            {
                _disabled.Remove(entry.Key);
                return change;
            }

            // A later call removes the destination once it has drained.
            DestinationEntry without = entry with { Destination = entry.Destination with { Weight = 0 } };
            _disabled[entry.Key] = (without, isKnown ? disabled.Since : now, true);
            return entry.Destination.Weight == 0 ? null : new KernelChange(entry, without);
        }

        if (entry.Destination.Weight > 0)
        {
            _disabled.Remove(entry.Key);
        }
        else
        {
            _disabled[entry.Key] = (entry, isKnown ? disabled.Since : now, false);
        }

        // A destination that returns while draining is still in the kernel, so update it instead of adding it.
        return isKnown && disabled.IsGoing && change.Before is null ? new KernelChange(disabled.Entry, entry) : change;
    }
}
