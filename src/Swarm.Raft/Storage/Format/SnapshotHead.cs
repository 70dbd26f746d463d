// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// Encodes a snapshot's header and trailer records. Header: index, term (8 bytes each), flags (4; bit 0: auto-leave), four counts (4 each),
/// then the ids of voters, learners, outgoing voters and next learners (8 each). Trailer: content length and chunk count (8 each).
/// </summary>
internal static class SnapshotHead
{
    internal const int EndSize = 16;
    private const int FixedSize = 36;

    internal static int Size(SnapshotMetadata metadata) => FixedSize + (sizeof(ulong) * Lists(metadata.Configuration).Sum(l => l.Count));

    internal static void Write(Span<byte> body, SnapshotMetadata metadata)
    {
        var to = new SpanWriter(body);
        to.WriteUInt64(metadata.Index);
        to.WriteUInt64(metadata.Term);
        to.WriteUInt32(metadata.Configuration.AutoLeave ? 1u : 0u);
        IReadOnlyList<ulong>[] lists = Lists(metadata.Configuration);
        foreach (IReadOnlyList<ulong> list in lists)
        {
            to.WriteUInt32((uint)list.Count);
        }

        foreach (ulong id in lists.SelectMany(l => l))
        {
            to.WriteUInt64(id);
        }
    }

    internal static SnapshotMetadata Read(ArraySegment<byte> body, string file)
    {
        var from = new BodyReader(body, file, FileHeader.Size);
        ulong index = from.ReadUInt64();
        ulong term = from.ReadUInt64();
        bool autoLeave = from.ReadUInt32() != 0;
        uint[] counts = [from.ReadUInt32(), from.ReadUInt32(), from.ReadUInt32(), from.ReadUInt32()];
        var lists = new ulong[counts.Length][];
        for (int i = 0; i < lists.Length; i++)
        {
            if (counts[i] > from.Remaining / sizeof(ulong))
            {
                throw from.CreateCorruptionError($"a snapshot record is too short for its {counts[i]} members");
            }

            lists[i] = new ulong[counts[i]];
            for (int j = 0; j < lists[i].Length; j++)
            {
                lists[i][j] = from.ReadUInt64();
            }
        }

        from.EnsureConsumed();
        return new SnapshotMetadata(index, term, new ConfState(lists[0], lists[1], lists[2], lists[3], autoLeave));
    }

    private static IReadOnlyList<ulong>[] Lists(ConfState members) =>
        [members.Voters, members.Learners, members.VotersOutgoing, members.LearnersNext];
}
