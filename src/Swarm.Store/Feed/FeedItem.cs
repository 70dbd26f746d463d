// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Store;

/// <summary>An immutable feed item: either the changes from one committed log entry or a reset.</summary>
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
    /// Gets whether this item is a reset, meaning that the reader missed earlier changes. A reader receives a reset as its first item, when
    /// it falls behind, and when a snapshot is installed. To recover, rebuild from <see cref="View"/>, or call
    /// <see cref="StoreView.ChangesSince"/> with the previous item's view.
    /// </summary>
    public bool IsReset { get; }

    /// <summary>Gets the state after the entry was applied.</summary>
    public StoreView View { get; }

    /// <summary>Gets the entry's changes, in order. The list is empty for resets and no-op entries.</summary>
    public IReadOnlyList<StoreChange> Changes { get; }

    /// <summary>A bit mask of the object kinds that changed.</summary>
    internal uint Kinds { get; }

    /// <summary>The approximate size of the objects that the entry replaced or removed.</summary>
    internal long ReplacedBytes { get; }

    internal static uint Bit(ObjectKind kind) => 1u << (int)kind;
}
