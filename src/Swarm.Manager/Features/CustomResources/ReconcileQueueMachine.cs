// SPDX-License-Identifier: Apache-2.0
using Due = (System.DateTimeOffset Time, string Name);

namespace Swarm.Manager;

/// <summary>Decides which resources of one kind to reconcile, and when. Holds one entry per name. Deterministic, and not thread-safe.</summary>
internal sealed class ReconcileQueueMachine(ReconcilerOptions options)
{
    private static readonly TimeSpan MinRequeueDelay = TimeSpan.FromMilliseconds(100);

    // Batches bursts of changes, and keeps a reconciler that rewrites its own objects on every call from spinning.
    private static readonly TimeSpan OwnedChangeDelay = TimeSpan.FromSeconds(1);

    private static readonly Comparer<Due> ByTime = Comparer<Due>.Create(
        static (a, b) => a.Time == b.Time ? string.CompareOrdinal(a.Name, b.Name) : a.Time.CompareTo(b.Time)
    );

    private readonly SortedDictionary<string, Entry> _entries = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, string> _errors = new(StringComparer.Ordinal);
    private readonly SortedSet<Due> _waiting = new(ByTime);
    private readonly SortedSet<Due> _retries = new(ByTime);

    // The entry that each attempt started from. A new generation replaces the entry, which makes the attempt's outcome irrelevant.
    private readonly Dictionary<string, Entry> _running = new(StringComparer.Ordinal);

    public IEnumerable<string> Names => _entries.Keys;

    /// <summary>Gets the last error of each failing resource, ordered by name.</summary>
    public IReadOnlyDictionary<string, string> Errors => _errors;

    /// <summary>Gets the time when the next attempt can start, or null if nothing is waiting or there is no capacity.</summary>
    public DateTimeOffset? NextDue => Peek()?.Time;

    /// <summary>Schedules a resource if its ID or generation is new. No later input moves an attempt ahead of the given time.</summary>
    public void OnResource(string name, string id, long generation, DateTimeOffset earliest)
    {
        if (_entries.TryGetValue(name, out Entry? known))
        {
            if (known.Id == id && known.Generation == generation)
            {
                return;
            }

            earliest = known.Earliest > earliest ? known.Earliest : earliest;
            OnRemoved(name);
        }

        _entries[name] = new Entry(id, generation, earliest);
        Schedule(name, earliest);
    }

    public void OnRemoved(string name)
    {
        if (_entries.Remove(name, out Entry? entry))
        {
            Dequeue(name, entry);
            _errors.Remove(name);
        }
    }

    /// <summary>Schedules the owner of a changed object. This never shortens a backoff, since the failing attempt may cause the change.</summary>
    public void OnOwnedChanged(string name, DateTimeOffset now)
    {
        if (_entries.TryGetValue(name, out Entry? entry) && (entry.Failures == 0 || _running.ContainsKey(name)))
        {
            DateTimeOffset due = now + OwnedChangeDelay;
            Schedule(name, due > entry.Earliest ? due : entry.Earliest);
        }
    }

    /// <summary>Starts the most overdue attempt and returns the resource's name, or null if none can start.</summary>
    public string? TryStart(DateTimeOffset now)
    {
        if (Peek() is not { } next || next.Time > now)
        {
            return null;
        }

        Entry entry = _entries[next.Name];
        Dequeue(next.Name, entry);
        entry.Due = DateTimeOffset.MaxValue;
        _running.Add(next.Name, entry);
        return next.Name;
    }

    public void OnSucceeded(string name, TimeSpan? requeueAfter, DateTimeOffset now)
    {
        if (Finish(name) is { } entry)
        {
            entry.Failures = 0;
            _errors.Remove(name);
        }

        Schedule(name, now.AddTicks(Math.Clamp(requeueAfter?.Ticks ?? long.MaxValue, MinRequeueDelay.Ticks, options.ResyncInterval.Ticks)));
    }

    /// <summary>Records a failed attempt, and returns the delay before the next one.</summary>
    public TimeSpan OnFailed(string name, string error, DateTimeOffset now)
    {
        TimeSpan delay = TimeSpan.Zero;
        if (Finish(name) is { } entry)
        {
            delay = ExtensionFaults.GetRetryDelay(++entry.Failures);
            entry.Due = DateTimeOffset.MaxValue;
            _errors[name] = error;
        }

        Schedule(name, now + delay);
        return delay;
    }

    /// <summary>Reschedules an attempt that the cluster interrupted, without blaming the reconciler.</summary>
    public void OnInterrupted(string name, DateTimeOffset now)
    {
        _running.Remove(name);
        Schedule(name, now + ExtensionFaults.GetRetryDelay(1));
    }

    private Entry? Finish(string name) =>
        _running.Remove(name, out Entry? entry) && entry == _entries.GetValueOrDefault(name) ? entry : null;

    private Due? Peek()
    {
        if (_running.Count >= options.MaxConcurrency)
        {
            return null;
        }

        // Resources that keep timing out must not occupy every slot.
        bool canRetry = _retries.Count > 0 && _running.Values.Count(static e => e.Failures > 0) < Math.Max(1, options.MaxConcurrency / 2);
        if (canRetry && (_waiting.Count == 0 || _retries.Min.Time < _waiting.Min.Time))
        {
            return _retries.Min;
        }

        return _waiting.Count > 0 ? _waiting.Min : null;
    }

    // The earliest request wins. A running resource is queued when its attempt finishes.
    private void Schedule(string name, DateTimeOffset due)
    {
        if (_entries.TryGetValue(name, out Entry? entry))
        {
            Dequeue(name, entry);
            entry.Due = due < entry.Due ? due : entry.Due;
            if (!_running.ContainsKey(name))
            {
                GetQueue(entry).Add((entry.Due, name));
            }
        }
    }

    private void Dequeue(string name, Entry entry) => GetQueue(entry).Remove((entry.Due, name));

    private SortedSet<Due> GetQueue(Entry entry) => entry.Failures == 0 ? _waiting : _retries;

    private sealed class Entry(string id, long generation, DateTimeOffset earliest)
    {
        public string Id => id;

        public long Generation => generation;

        public DateTimeOffset Earliest => earliest;

        public DateTimeOffset Due { get; set; } = DateTimeOffset.MaxValue;

        public int Failures { get; set; }
    }
}
