// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;

namespace Swarm.Raft.Storage;

/// <summary>
/// Encodes a batch: flags (4 bytes; bit 0: with a hard state), number of entries (4), [hard state: term, vote, commit], index of the first
/// entry (8). Then for each entry: term (8), length (4), type (4), data.
/// </summary>
internal static class BatchCodec
{
    internal const int EntryOverhead = 16;
    internal const int CountEnd = 8;
    private const uint HasHardState = 1;

    internal static int FixedSize(bool hardState) => 8 + (hardState ? Preamble.HardStateSize : 0) + 8;

    internal static void Write(Span<byte> body, ReadOnlySpan<LogEntry> entries, HardState? hardState)
    {
        var to = new SpanWriter(body);
        to.WriteUInt32(hardState is null ? 0 : HasHardState);
        to.WriteUInt32((uint)entries.Length);
        if (hardState is { } hard)
        {
            Preamble.Write(ref to, hard);
        }

        to.WriteUInt64(entries.IsEmpty ? 0 : entries[0].Index);
        foreach (ref readonly LogEntry entry in entries)
        {
            to.WriteUInt64(entry.Term);
            to.WriteUInt32((uint)entry.Data.Length);
            to.WriteUInt32((uint)entry.Type);
            to.WriteBytes(entry.Data.Span);
        }
    }

    /// <summary>Reads the entry count from a possibly corrupt batch. Returns 0 if the count is too large for the batch.</summary>
    internal static int ReadCount(ReadOnlySpan<byte> start, int length)
    {
        uint count = BinaryPrimitives.ReadUInt32LittleEndian(start[4..]);
        return count <= length / EntryOverhead ? (int)count : 0;
    }

    /// <summary>Decodes a batch without copying entry payloads.</summary>
    internal static HardState? Read(ArraySegment<byte> body, List<LogEntry> entries, string file, long offset)
    {
        var from = new BodyReader(body, file, offset);
        uint flags = from.ReadUInt32();
        uint count = from.ReadUInt32();
        HardState? hard = (flags & HasHardState) != 0 ? Preamble.ReadHardState(ref from) : null;
        ulong index = from.ReadUInt64();
        for (uint i = 0; i < count; i++, index++)
        {
            ulong term = from.ReadUInt64();
            uint length = from.ReadUInt32();
            uint type = from.ReadUInt32();
            if (flags > HasHardState || type > (uint)EntryType.ConfChangeV2 || index == 0)
            {
                throw from.CreateCorruptionError($"a batch contains an invalid entry: index {index}, type {type}");
            }

            ArraySegment<byte> data = from.ReadBytes(length);
            entries.Add(new LogEntry(term, index, data, (EntryType)type));
        }

        from.EnsureConsumed();
        return hard;
    }
}
