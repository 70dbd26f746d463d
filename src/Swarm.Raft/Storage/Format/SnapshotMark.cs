// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>Identifies the snapshot that the log starts from.</summary>
/// <param name="Index">The snapshot's last index, or 0 if there is no snapshot.</param>
/// <param name="Term">The term at that index.</param>
/// <param name="KeepFrom">The first index retained for lagging members, at most the snapshot index plus one.</param>
/// <param name="Replaces">True if the snapshot came from the leader and invalidates all entries written before this record.</param>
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
            : throw from.CreateCorruptionError($"a snapshot mark is inconsistent: {mark}");
    }
}
