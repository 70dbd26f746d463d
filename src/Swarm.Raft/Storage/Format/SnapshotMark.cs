// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Internal;

namespace Swarm.Raft.Storage;

/// <summary>A snapshot with which the log starts.</summary>
/// <param name="Index">The last entry of the snapshot; 0 for no snapshot.</param>
/// <param name="Term">The term of that entry.</param>
/// <param name="KeepFrom">The first entry that the log keeps, for members that are slightly behind; at most the entry after the
/// snapshot.</param>
/// <param name="Replaces">True if the snapshot came from the leader and replaces the complete log. Entries before this record are then
/// invalid.</param>
internal readonly record struct SnapshotMark(ulong Index, ulong Term, ulong KeepFrom, bool Replaces)
{
    internal const int Size = 32;

    internal static readonly SnapshotMark None = new(0, 0, 1, false);

    internal void Write(ref SpanWriter to)
    {
        to.WriteUInt64(Index);
        to.WriteUInt64(Term);
        to.WriteUInt64(KeepFrom);
        to.WriteUInt64(Replaces ? 1u : 0u);
    }

    internal static SnapshotMark Read(ref BodyReader from)
    {
        var mark = new SnapshotMark(from.ReadUInt64(), from.ReadUInt64(), from.ReadUInt64(), from.ReadUInt64() != 0);
        return mark.KeepFrom >= 1 && mark.KeepFrom <= mark.Index + 1
            ? mark
            : throw from.Wrong($"a snapshot mark contradicts itself: {mark}");
    }
}
