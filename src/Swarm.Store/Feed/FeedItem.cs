// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Store;

/// <summary>The changes of one committed log entry, or a reset. Immutable.</summary>
public sealed class FeedItem
{
    internal const uint AllKinds = uint.MaxValue;

    private const int ObjectBytes = 256;

    internal FeedItem(StoreView view, IReadOnlyList<StoreChange> changes, bool isReset)
    {
        View = view;
        Changes = changes;
        IsReset = isReset;
        foreach (StoreChange change in changes)
        {
            Kinds |= Bit(change.Subject.Kind);
            if (change.Old is { } old)
            {
                ReplacedBytes += ObjectBytes + ((old as Resource)?.Payload?.Value.Length ?? 0);
            }
        }
    }

    /// <summary>Gets the index of the last log entry that <see cref="View"/> includes.</summary>
    public ulong Index => View.Index;

    /// <summary>
    /// Gets whether this item is a reset: this reader missed earlier changes. The first item of each reader is a reset. Later resets follow
    /// when the reader was too slow or a snapshot was installed. After a reset, start again from <see cref="View"/>. Or continue with
    /// <see cref="StoreView.ChangesSince"/>, if you kept the view of the last item.
    /// </summary>
    public bool IsReset { get; }

    /// <summary>Gets the state after the entry.</summary>
    public StoreView View { get; }

    /// <summary>Gets the changes of the entry, in order. Empty for a reset and for an entry without effect.</summary>
    public IReadOnlyList<StoreChange> Changes { get; }

    /// <summary>The kinds of the changed objects. Each kind is one bit.</summary>
    internal uint Kinds { get; }

    /// <summary>Roughly the memory of the objects that the entry has replaced or removed.</summary>
    internal long ReplacedBytes { get; }

    internal static uint Bit(ObjectKind kind) => 1u << (int)kind;
}
