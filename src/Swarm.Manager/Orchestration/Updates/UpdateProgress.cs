// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>Tracks the progress of a service update. Memory use is bounded by the number of slots.</summary>
internal sealed class UpdateProgress
{
    private readonly SortedSet<SlotKey> _dirty = [];
    private readonly HashSet<SlotKey> _updated = [];
    private int _dirtyAndUpdated;

    /// <summary>The slots whose task does not match the spec, in order.</summary>
    public IReadOnlyCollection<SlotKey> Dirty => _dirty;

    /// <summary>The total number of slots in the update, both processed and pending.</summary>
    public int SlotCount => _dirty.Count + _updated.Count - _dirtyAndUpdated;

    /// <summary>The slots that count toward the parallelism limit.</summary>
    public HashSet<SlotKey> InFlight { get; } = [];

    /// <summary>The start-first slots whose new task is waiting for something that the old task may be holding.</summary>
    public SortedSet<SlotKey> Blocked { get; } = [];

    /// <summary>When an old task was last stopped to make room for its replacement.</summary>
    public DateTimeOffset? LastEarlyStop { get; set; }

    /// <summary>When the wait for other tasks to stop times out, or null if there was none since the last replacement.</summary>
    public DateTimeOffset? StopDeadline { get; set; }

    /// <summary>The unpromoted canary slots, each mapped to the time its task started running, or null if it isn't running.</summary>
    public Dictionary<SlotKey, DateTimeOffset?> Canaries { get; } = [];

    /// <summary>The slots whose new task failed, with the reason.</summary>
    public SortedDictionary<SlotKey, UpdateFailure> Failed { get; } = [];

    /// <summary>The slots that keep their old task because the new one can't be scheduled, each mapped to its next check time.</summary>
    public Dictionary<SlotKey, DateTimeOffset> WithoutNode { get; } = [];

    /// <summary>
    /// The next check time when every slot in <see cref="Dirty"/> is waiting for a node or for other tasks to stop, or null if a slot might
    /// be updatable now.
    /// </summary>
    public DateTimeOffset? AllWaitUntil { get; set; }

    /// <summary>The tasks seen during this update, each mapped to the time it started running, or null if it hasn't yet.</summary>
    public Dictionary<string, DateTimeOffset?> StartTimes { get; } = new(StringComparer.Ordinal);

    /// <summary>The most recent time an updated slot started running.</summary>
    public DateTimeOffset? LastStart { get; set; }

    /// <summary>Records whether a slot's task is outdated.</summary>
    public void SetDirty(SlotKey key, bool dirty)
    {
        if (!(dirty ? _dirty.Add(key) : _dirty.Remove(key)))
        {
            return;
        }

        AllWaitUntil = null;
        if (_updated.Contains(key))
        {
            _dirtyAndUpdated += dirty ? 1 : -1;
        }
    }

    /// <summary>Gets whether the update has processed a slot.</summary>
    public bool IsUpdated(SlotKey key) => _updated.Contains(key);

    /// <summary>Records that the update has processed a slot.</summary>
    public void SetUpdated(SlotKey key)
    {
        if (_updated.Add(key) && _dirty.Contains(key))
        {
            _dirtyAndUpdated++;
        }
    }
}

/// <summary>Describes why a slot failed to update.</summary>
/// <param name="Text">A human-readable reason.</param>
/// <param name="TaskId">The ID of the failed task, or null if no task could be created.</param>
internal sealed record UpdateFailure(string Text, string? TaskId = null)
{
    public string CreateMessage(string state, string more = "") =>
        StatusText.CreateFailure(state + SwarmKitTexts.UpdateCause + Text + more, TaskId);
}
