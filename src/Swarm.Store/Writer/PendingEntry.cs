// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Swarm.Api;
using Swarm.Store.Internal;
using Swarm.Store.Tables;

namespace Swarm.Store.Writer;

/// <summary>
/// A log entry of this leader. First it collects transactions. When it is complete, it is proposed and waits for its commit.
/// </summary>
internal sealed class PendingEntry(ulong index, StoreRoot before)
{
    // The position and size of the last change of each id that a later change can be joined with.
    private Dictionary<string, (int At, int Bytes)>? _joinable;

    public ulong Index { get; } = index;

    /// <summary>The state before the entry.</summary>
    public StoreRoot Before { get; } = before;

    /// <summary>The state after the entry. Valid when the entry is complete.</summary>
    public StoreRoot After { get; private set; } = before;

    public List<StoreChange> Changes { get; } = [];

    public List<PendingReply> Replies { get; } = [];

    /// <summary>What to log after the commit.</summary>
    public List<WriterOutput> Events { get; } = [];

    /// <summary>The maximum size of the serialised entry, in bytes.</summary>
    public int Bytes { get; private set; } = EntryActions.EntryOverhead;

    public bool HasChanges => Changes.Count > 0;

    /// <summary>Adds the changes of a transaction.</summary>
    /// <param name="sizes">The size of each change in the entry.</param>
    /// <param name="canJoin">
    /// Whether the changes can be joined with earlier and later changes of the same objects. A new task is written by several controllers,
    /// and then the log contains it only once.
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
