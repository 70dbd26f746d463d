// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using Swarm.Raft.Internal;

namespace Swarm.Raft.Storage;

/// <summary>
/// The 24-byte record header: CRC (4), payload length (4), previous (4), key (4), durable (4), kind (1), zeros (3). The encrypted payload
/// follows, zero-padded to a multiple of 8. The CRC-32C is seeded with the file header's CRC and covers the rest of the record, so records
/// can be validated independently. <see cref="Previous"/> establishes their order by holding the CRC of the preceding record or file
/// header.
/// </summary>
/// <param name="Length">The size of the payload in bytes.</param>
/// <param name="Previous">The CRC of the previous record.</param>
/// <param name="KeyId">The id of the key that encrypts the payload.</param>
/// <param name="Durable">
/// The offset up to which the file was durable when this record was written. Recovery uses it to tell corruption from a torn write.
/// </param>
/// <param name="Kind">The record type.</param>
internal readonly record struct RecordHeader(int Length, uint Previous, uint KeyId, long Durable, RecordKind Kind)
{
    internal const int Size = 24;
    internal const int Alignment = 8;

    // Bounded by the maximum array size. Real entries are much smaller.
    internal const int MaxLength = 0x7fff_0000;

    internal static int Total(int length) => (Size + length + Alignment - 1) & ~(Alignment - 1);

    /// <summary>Writes all fields except the CRC.</summary>
    internal void Write(Span<byte> to)
    {
        BinaryPrimitives.WriteInt32LittleEndian(to[4..], Length);
        BinaryPrimitives.WriteUInt32LittleEndian(to[8..], Previous);
        BinaryPrimitives.WriteUInt32LittleEndian(to[12..], KeyId);
        BinaryPrimitives.WriteUInt32LittleEndian(to[16..], checked((uint)(Durable / Alignment)));
        BinaryPrimitives.WriteUInt32LittleEndian(to[20..], (uint)Kind);
    }

    /// <summary>Parses a header, or returns false if the bytes cannot be one.</summary>
    internal static bool TryRead(ReadOnlySpan<byte> from, out RecordHeader header)
    {
        header = default;
        if (from.Length < Size)
        {
            return false;
        }

        int length = BinaryPrimitives.ReadInt32LittleEndian(from[4..]);
        uint kind = BinaryPrimitives.ReadUInt32LittleEndian(from[20..]);
        header = new RecordHeader(
            length,
            BinaryPrimitives.ReadUInt32LittleEndian(from[8..]),
            BinaryPrimitives.ReadUInt32LittleEndian(from[12..]),
            (long)BinaryPrimitives.ReadUInt32LittleEndian(from[16..]) * Alignment,
            (RecordKind)kind
        );
        return length is >= 0 and <= MaxLength && kind is (>= 1 and <= 4) or (>= 16 and <= 18);
    }

    /// <summary>Gets the CRC that is stored in the record.</summary>
    internal static uint Stored(ReadOnlySpan<byte> record) => BinaryPrimitives.ReadUInt32LittleEndian(record);

    /// <summary>Calculates the CRC of a complete record, including the padding.</summary>
    internal static uint Sum(ReadOnlySpan<byte> record, uint seed) => Crc32C.Append(Crc32C.Append(seed, record[4..8]), record[8..]);
}

/// <summary>The record type. 0 is unused, so zeroed space never parses as a record.</summary>
internal enum RecordKind : byte
{
    /// <summary>The first record of each segment, with the log's identity and state (<see cref="Preamble"/>).</summary>
    Preamble = 1,

    /// <summary>Entries, a hard state, or both, persisted atomically (<see cref="BatchCodec"/>).</summary>
    Batch = 2,

    /// <summary>Marks a durable snapshot as the new start of the log (<see cref="SnapshotMark"/>).</summary>
    Mark = 3,

    /// <summary>Marks a clean shutdown, proving that all preceding records were durable.</summary>
    Close = 4,

    /// <summary>The first record of a snapshot, with its metadata.</summary>
    SnapshotHead = 16,

    /// <summary>A chunk of the snapshot's content.</summary>
    SnapshotChunk = 17,

    /// <summary>The last record of a snapshot, with the size of its content.</summary>
    SnapshotEnd = 18,
}
