// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>The progress of a service update. Its size is limited by the number of slots.</summary>
internal sealed class UpdateProgress
{
    private readonly SortedSet<SlotKey> _dirty = [];
    private readonly HashSet<SlotKey> _updated = [];
    private int _dirtyAndUpdated;

    /// <summary>The slots whose task does not match the spec, in order.</summary>
    public IReadOnlyCollection<SlotKey> Dirty => _dirty;

    /// <summary>The number of slots that the update has processed or must process.</summary>
    public int SlotCount => _dirty.Count + _updated.Count - _dirtyAndUpdated;

    /// <summary>The slots that count for the parallelism limit.</summary>
    public HashSet<SlotKey> InFlight { get; } = [];

    /// <summary>Until the promotion: the slots with the new spec, and since when their task runs. Null if it does not run.</summary>
    public Dictionary<SlotKey, DateTimeOffset?> Canaries { get; } = [];

    /// <summary>The slots whose new task failed, with the reason.</summary>
    public SortedDictionary<SlotKey, UpdateFailure> Failed { get; } = [];

    /// <summary>The slots that keep their old task, because no node is suitable for the new task. The value is the time to check again.</summary>
    public Dictionary<SlotKey, DateTimeOffset> WithoutNode { get; } = [];

    /// <summary>
    /// The time until which all slots in <see cref="Dirty"/> wait for a node. Null if a slot can be updated now, or if this is not known.
    /// </summary>
    public DateTimeOffset? AllWaitUntil { get; set; }

    /// <summary>
    /// The tasks of this update that were observed. The value is null until the task runs, then the time when it started to run.
    /// </summary>
    public Dictionary<string, DateTimeOffset?> StartTimes { get; } = new(StringComparer.Ordinal);

    /// <summary>The time when the last slot started to run.</summary>
    public DateTimeOffset? LastStart { get; set; }

    /// <summary>Records whether the task of a slot matches the spec.</summary>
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

/// <summary>The reason why the update of a slot has failed.</summary>
/// <param name="Text">The reason for people.</param>
/// <param name="TaskId">The new task that has failed. Null if the update could not create one.</param>
internal sealed record UpdateFailure(string Text, string? TaskId = null)
{
    public string CreateMessage(string state, string more = "") =>
        StatusText.CreateFailure(state + SwarmKitTexts.UpdateCause + Text + more, TaskId);
}
