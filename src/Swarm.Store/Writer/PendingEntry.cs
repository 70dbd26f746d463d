// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Swarm.Api;
using Swarm.Store.Internal;
using Swarm.Store.Tables;

namespace Swarm.Store.Writer;

/// <summary>An uncommitted log entry on the leader. It accumulates transactions until it is proposed.</summary>
internal sealed class PendingEntry(ulong index, StoreRoot before)
{
    // The position and size of the last change eligible for coalescing, keyed by object ID.
    private Dictionary<string, (int At, int Bytes)>? _joinable;

    public ulong Index { get; } = index;

    /// <summary>The state before the entry.</summary>
    public StoreRoot Before { get; } = before;

    /// <summary>The state after the entry. Valid when the entry is complete.</summary>
    public StoreRoot After { get; private set; } = before;

    public List<StoreChange> Changes { get; } = [];

    public List<PendingReply> Replies { get; } = [];

    /// <summary>Messages to log once the entry commits.</summary>
    public List<WriterOutput> Events { get; } = [];

    /// <summary>An upper bound on the entry's serialized size, in bytes.</summary>
    public int Bytes { get; private set; } = EntryActions.EntryOverhead;

    public bool HasChanges => Changes.Count > 0;

    /// <summary>Adds a transaction's changes.</summary>
    /// <param name="sizes">The serialized size of each change.</param>
    /// <param name="canJoin">
    /// Whether the changes can be coalesced with other changes to the same objects. This lets a new task appear in the log only once, even
    /// though several controllers write it.
    /// </param>
    public void Add(List<StoreChange> changes, List<int> sizes, bool canJoin)
    {
        for (int i = 0; i < changes.Count; i++)
        {
            StoreChange change = changes[i];
            Bytes += sizes[i];
            if (canJoin && change.New is { } current)
            {
                _joinable ??= new(StringComparer.Ordinal);
                ref (int At, int Bytes) last = ref CollectionsMarshal.GetValueRefOrAddDefault(_joinable, current.Id, out bool exists);
                if (
                    exists
                    && change.Old is { } old
                    && ReferenceEquals(Changes[last.At].New, old)
                    && StoreRules.HasSameUniqueKey(old, current)
                )
                {
                    Changes[last.At] = Changes[last.At] with { New = current };
                    Bytes -= last.Bytes;
                    last.Bytes = sizes[i];
                    continue;
                }

                last = (Changes.Count, sizes[i]);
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
