// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Store.Tables;

namespace Swarm.Store.Writer;

/// <summary>
/// Records a transaction's changes in order. Changes to the same object are coalesced when that cannot affect other objects, that is, when
/// its unique name and resource kind are unchanged.
/// </summary>
internal sealed class ChangeRecorder
{
    // Most transactions are small. Up to this size, a linear search is faster than a dictionary.
    private const int LinearSearchLimit = 8;

    // Clearing a dictionary is O(capacity), so reusing a large one would slow down later transactions.
    private const int MaxRetainedCapacity = 1_000;

    private readonly List<StoreChange?> _changes = [];
    private readonly List<StoreChange> _taken = [];

    // The position of each object's last change. Populated only once there are more than LinearSearchLimit changes.
    private Dictionary<(ObjectKind Kind, string Id), int> _last = [];

    /// <summary>The number of changes after coalescing.</summary>
    public int Count { get; private set; }

    public void Add(in StoreChange change)
    {
        int at = FindLast(change.Subject);
        if (at < 0 || _changes[at] is not { } before || !Coalesce(before, change, at))
        {
            Append(change);
        }
    }

    /// <summary>Returns the recorded changes and resets the recorder. The list is valid until the next call.</summary>
    public List<StoreChange> Take()
    {
        _taken.Clear();
        foreach (StoreChange? change in _changes)
        {
            if (change is { } kept)
            {
                _taken.Add(kept);
            }
        }

        _changes.Clear();
        if (_last.Count > MaxRetainedCapacity)
        {
            _last = [];
        }

        _last.Clear();
        Count = 0;
        return _taken;
    }

    private int FindLast(IStoreObject subject)
    {
        if (_last.Count > 0)
        {
            return _last.GetValueOrDefault((subject.Kind, subject.Id), -1);
        }

        for (int i = _changes.Count - 1; i >= 0; i--)
        {
            if (_changes[i]?.Subject is { } other && other.Kind == subject.Kind && other.Id == subject.Id)
            {
                return i;
            }
        }

        return -1;
    }

    private void Append(in StoreChange change)
    {
        _changes.Add(change);
        Count++;
        if (_changes.Count > LinearSearchLimit)
        {
            for (int i = _last.Count > 0 ? _changes.Count - 1 : 0; i < _changes.Count; i++)
            {
                SetLast(i);
            }
        }
    }

    private void SetLast(int at)
    {
        if (_changes[at]?.Subject is { } subject)
        {
            _last[(subject.Kind, subject.Id)] = at;
        }
    }

    private bool Coalesce(in StoreChange before, in StoreChange change, int at)
    {
        switch (before.Action, change.Action)
        {
            case (ChangeAction.Create or ChangeAction.Update, ChangeAction.Update)
                when StoreRules.HasSameUniqueKey(before.New!, change.New!):
                _changes[at] = before with { New = change.New };
                return true;

            // Don't coalesce an extension's removal, because resources written in between may depend on it.
            case (ChangeAction.Create, ChangeAction.Remove) when change.Subject.Kind != ObjectKind.Extension:
                Delete(at);
                return true;

            case (ChangeAction.Update, ChangeAction.Remove)
                when change.Subject.Kind != ObjectKind.Extension && StoreRules.HasSameUniqueKey(before.Old!, before.New!):
                Delete(at);
                Append(change with { Old = before.Old });
                return true;

            default:
                return false;
        }
    }

    private void Delete(int at)
    {
        _changes[at] = null;
        Count--;
    }
}
