// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Agent.Volumes;

/// <summary>
/// Decides which calls the plugins for cluster volumes need. Each volume has at most one call in flight. Failed calls are repeated with
/// exponential backoff. Deterministic state machine without clock or I/O. Not thread-safe.
/// </summary>
internal sealed class VolumesMachine
{
    // SwarmKit uses the same first delay. Its last delay is 10 minutes, which is long for a task that waits.
    private static readonly TimeSpan FirstDelay = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan LastDelay = TimeSpan.FromMinutes(1);

    private readonly SortedDictionary<string, Entry> _entries = new(StringComparer.Ordinal);

    private enum Goal
    {
        Available,
        Released,

        /// <summary>The managers wait for the report that the volume is released.</summary>
        ReleasedAndReported,
    }

    private enum CallState
    {
        /// <summary>The next call starts at <see cref="Entry.Due"/>.</summary>
        Waiting,

        /// <summary>The volume waits for the end of a task.</summary>
        Blocked,
        InFlight,

        /// <summary>The managers have changed the volume since the call in flight started. So another call follows.</summary>
        InFlightOutdated,
        Done,
    }

    /// <summary>The time of the next retry. Null if there is none.</summary>
    internal DateTimeOffset? NextDue =>
        _entries.Values.Where(static e => e.Call == CallState.Waiting).Select(static e => (DateTimeOffset?)e.Due).Min();

    /// <summary>Gets the volumes that are or were available, and are not released yet.</summary>
    internal IEnumerable<VolumeAssignment> Volumes => _entries.Values.Select(static e => e.Volume);

    /// <summary>Makes a volume available, or applies its changed definition.</summary>
    internal void Put(VolumeAssignment volume, DateTimeOffset now)
    {
        if (_entries.TryGetValue(volume.Id, out Entry? entry) && !entry.IsRemoved && entry.Volume.Equals(volume))
        {
            return;
        }

        Set(volume, Goal.Available, now);
    }

    /// <summary>Releases a volume, also if it is unknown.</summary>
    internal void Remove(VolumeAssignment volume, bool isAwaited, DateTimeOffset now) =>
        Set(volume, isAwaited ? Goal.ReleasedAndReported : Goal.Released, now);

    /// <summary>Gets the calls that must start now.</summary>
    /// <param name="isUsed">Whether a task still uses a volume. Then the volume is not released yet.</param>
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

    /// <summary>Processes the end of a call.</summary>
    /// <param name="step">The call.</param>
    /// <param name="error">The error. Empty after success.</param>
    /// <returns>True if the managers wait for the report that the volume is released.</returns>
    internal bool Ended(VolumeStep step, string error, DateTimeOffset now)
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
            entry.Due = now + ExponentialBackoff.GetDelay(FirstDelay, LastDelay, entry.Attempts);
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

    /// <summary>Gets the error of the last call for a volume. Empty if there is none.</summary>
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

/// <summary>A call to the plugin of a cluster volume.</summary>
/// <param name="IsRemoved">True to release the volume, false to make it available.</param>
internal sealed record VolumeStep(VolumeAssignment Volume, bool IsRemoved);
