// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Agent.Volumes;

/// <summary>
/// Schedules plugin calls for cluster volumes, with at most one in flight per volume, and retries failures with exponential backoff. This
/// state machine is deterministic, uses no clock or I/O, and is not thread-safe.
/// </summary>
internal sealed class VolumesMachine
{
    // The initial delay matches SwarmKit's, but its 10-minute cap is too long for a waiting task.
    private static readonly TimeSpan FirstRetryDelay = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromMinutes(1);

    private readonly SortedDictionary<string, Entry> _entries = new(StringComparer.Ordinal);

    private enum Goal
    {
        Available,
        Released,

        /// <summary>Release the volume and notify the managers, which are waiting for confirmation.</summary>
        ReleasedAndReported,
    }

    private enum CallState
    {
        /// <summary>The next call starts at <see cref="Entry.Due"/>.</summary>
        Waiting,

        /// <summary>The volume cannot be released until a task stops using it.</summary>
        Blocked,
        InFlight,

        /// <summary>The volume changed during the in-flight call, so another call is needed.</summary>
        InFlightOutdated,
        Done,
    }

    /// <summary>The time of the next retry, or null if none is scheduled.</summary>
    internal DateTimeOffset? NextDue =>
        _entries.Values.Where(static e => e.Call == CallState.Waiting).Select(static e => (DateTimeOffset?)e.Due).Min();

    /// <summary>Gets the volumes that have not been released yet.</summary>
    internal IEnumerable<VolumeAssignment> Volumes => _entries.Values.Select(static e => e.Volume);

    /// <summary>Schedules a new or changed volume for publishing.</summary>
    internal void Put(VolumeAssignment volume, DateTimeOffset now)
    {
        if (_entries.TryGetValue(volume.Id, out Entry? entry) && !entry.IsRemoved && entry.Volume.Equals(volume))
        {
            return;
        }

        Set(volume, Goal.Available, now);
    }

    /// <summary>Schedules a volume for release, even if it is unknown.</summary>
    internal void Remove(VolumeAssignment volume, bool isAwaited, DateTimeOffset now) =>
        Set(volume, isAwaited ? Goal.ReleasedAndReported : Goal.Released, now);

    /// <summary>Gets the calls that are due.</summary>
    /// <param name="isUsed">Determines whether a task is still using a volume, which defers its release.</param>
    internal IReadOnlyList<VolumeStep> Next(Func<string, bool> isUsed, DateTimeOffset now)
    {
        var steps = new List<VolumeStep>();
        foreach ((string id, Entry entry) in _entries)
        {
            if (entry.Call is not (CallState.Waiting or CallState.Blocked) || entry.Due > now)
            {
                continue;
            }

            entry.Call = entry.IsRemoved && isUsed(id) ? CallState.Blocked : CallState.InFlight;
            if (entry.Call == CallState.InFlight)
            {
                steps.Add(new VolumeStep(entry.Volume, entry.IsRemoved));
            }
        }

        return steps;
    }

    /// <summary>Records the result of a call.</summary>
    /// <param name="step">The call.</param>
    /// <param name="error">The error message, or an empty string on success.</param>
    /// <returns>True if the volume was released and the managers are waiting for confirmation.</returns>
    internal bool CallCompleted(VolumeStep step, string error, DateTimeOffset now)
    {
        Entry entry = _entries[step.Volume.Id];
        bool isOutdated = entry.Call == CallState.InFlightOutdated;
        entry.Call = CallState.Waiting;
        entry.Error = error;
        if (isOutdated)
        {
            entry.Due = now;
            return false;
        }

        if (error.Length > 0)
        {
            entry.Attempts++;
            entry.Due = now + ExponentialBackoff.GetDelay(FirstRetryDelay, MaxRetryDelay, entry.Attempts);
            return false;
        }

        entry.Call = CallState.Done;
        entry.Attempts = 0;
        if (!entry.IsRemoved)
        {
            return false;
        }

        _entries.Remove(step.Volume.Id);
        return entry.Goal == Goal.ReleasedAndReported;
    }

    internal bool IsAvailable(string id) => _entries.GetValueOrDefault(id) is { Call: CallState.Done, Goal: Goal.Available };

    /// <summary>Gets the error from a volume's last call, or an empty string if there is none.</summary>
    internal string ErrorOf(string id) => _entries.GetValueOrDefault(id)?.Error ?? "";

    private void Set(VolumeAssignment volume, Goal goal, DateTimeOffset now)
    {
        if (!_entries.TryGetValue(volume.Id, out Entry? entry))
        {
            entry = new Entry();
            _entries.Add(volume.Id, entry);
        }

        entry.Volume = volume;
        entry.Goal = goal;
        entry.Call = entry.Call is CallState.InFlight or CallState.InFlightOutdated ? CallState.InFlightOutdated : CallState.Waiting;
        entry.Attempts = 0;
        entry.Due = now;
    }

    private sealed class Entry
    {
        public VolumeAssignment Volume { get; set; } = new();

        public Goal Goal { get; set; }

        /// <summary>Whether the volume must be released.</summary>
        public bool IsRemoved => Goal != Goal.Available;

        public CallState Call { get; set; }

        public int Attempts { get; set; }

        public DateTimeOffset Due { get; set; }

        public string Error { get; set; } = "";
    }
}

/// <summary>A plugin call for a cluster volume.</summary>
/// <param name="IsRemoved">True to release the volume; false to publish it.</param>
internal sealed record VolumeStep(VolumeAssignment Volume, bool IsRemoved);
