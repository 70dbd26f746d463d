// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Store.Tables;

namespace Swarm.Store.Writer;

/// <summary>
/// A log entry of this leader. First it collects transactions. When it is complete, it is proposed and waits for its commit.
/// </summary>
internal sealed class PendingEntry(ulong index, StoreRoot before)
{
    // The positions of the changes that a later change of the same object can be joined with, by the latest version of the object.
    private Dictionary<IStoreObject, int>? _joinable;

    public ulong Index { get; } = index;

    /// <summary>The state before the entry.</summary>
    public StoreRoot Before { get; } = before;

    /// <summary>The state after the entry. Valid when the entry is complete.</summary>
    public StoreRoot After { get; private set; } = before;

    public List<StoreChange> Changes { get; } = [];

    public List<PendingReply> Replies { get; } = [];

    /// <summary>The maximum size of the serialised entry, in bytes.</summary>
    public int Bytes { get; private set; } = EntryActions.EntryOverhead;

    public bool HasChanges => Changes.Count > 0;

    /// <summary>Adds the changes of a transaction.</summary>
    /// <param name="changes">The changes.</param>
    /// <param name="bytes">The size of the changes in the entry.</param>
    /// <param name="canJoin">
    /// Whether the changes can be joined with earlier and later changes of the same objects. A new task is written by several controllers,
    /// and then the log contains it only once.
    /// </param>
    public void Add(List<StoreChange> changes, int bytes, bool canJoin)
    {
        Bytes += bytes;
        foreach (StoreChange change in changes)
        {
            int at = -1;
            if (canJoin && change.Action == ChangeAction.Update && _joinable?.Remove(change.Old!, out at) == true
                && StoreRules.HasSameUniqueKey(change.Old!, change.New!))
            {
                Bytes -= EntryActions.SizeInEntry(Changes[at]);
                Changes[at] = Changes[at] with { New = change.New };
                _joinable[change.New!] = at;
                continue;
            }

            if (canJoin && change.New is { } current)
            {
                _joinable ??= new(ReferenceEqualityComparer.Instance);
                _joinable[current] = Changes.Count;
            }

            Changes.Add(change);
        }
    }

    public StoreProposal Complete(ulong term, StoreRoot after, object? payload)
    {
        After = after;
        _joinable = null;
        return new(term, Index, payload is null ? CreateRequest() : null, payload);
    }

    private InternalRaftRequest CreateRequest()
    {
        var request = new InternalRaftRequest { Id = Index };
        request.Action.Capacity = Changes.Count;
        foreach (StoreChange change in Changes)
        {
            request.Action.Add(EntryActions.ToAction(change));
        }

        return request;
    }
}
