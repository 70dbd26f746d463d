// SPDX-License-Identifier: Apache-2.0
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The state after each recent log entry, which another manager can ask to compare with its own. Not thread-safe.</summary>
/// <remarks>
/// Each state keeps alive the tree nodes that later entries replaced, which the garbage collector must then promote. So only a few states
/// are kept, until a request comes too late. That request is repeated a minute later, and finds a longer list.
/// </remarks>
/// <param name="maxChanges">How many changes the longer list spans.</param>
/// <param name="maxBytes">The approximate memory limit, in bytes.</param>
internal sealed class RecentStates(int maxChanges, long maxBytes)
{
    private const int UsualChanges = 500;

    // Accounts for the replaced tree nodes.
    private const int StateBytes = 4 * 1024;

    private readonly Queue<(StoreView State, int Changes, long Bytes)> _states = new();
    private StoreView? _oldest;
    private int _changes;
    private long _bytes;
    private bool _hasMissed;

    public void Reset(StoreView state)
    {
        _states.Clear();
        _changes = 0;
        _bytes = 0;
        _oldest = state;
    }

    public void Add(StoreView state, HistoryEntry entry)
    {
        _states.Enqueue((state, entry.Count, StateBytes + entry.Bytes));
        _changes += entry.Count;
        _bytes += StateBytes + entry.Bytes;
        int limit = _hasMissed ? maxChanges : Math.Min(maxChanges, UsualChanges);
        while (_changes > limit || _bytes > maxBytes)
        {
            (_oldest, int changes, long bytes) = _states.Dequeue();
            _changes -= changes;
            _bytes -= bytes;
        }
    }

    /// <summary>Gets the state as of a log index that has been added, or null if it is no longer kept.</summary>
    public StoreView? Find(ulong index)
    {
        _hasMissed = _oldest is null || index < _oldest.Index;
        return _hasMissed ? null : _states.LastOrDefault(kept => kept.State.Index <= index).State ?? _oldest;
    }
}
