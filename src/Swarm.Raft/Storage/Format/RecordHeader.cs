// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using Swarm.Raft.Internal;

namespace Swarm.Raft.Storage;

/// <summary>
/// The 24 bytes before the payload of each record: CRC (4), length of the payload (4), previous (4), key (4), durable (4), kind (1), zeros
/// (3). The encrypted payload follows, and then zeros up to a multiple of 8. The CRC-32C starts with the CRC of the file header. It covers
/// the complete record except itself. <see cref="Previous"/> links the records: it is the CRC of the previous record, or of the file
/// header. So a valid record can be recognized at any position, and the links show its place in the order.
/// </summary>
/// <param name="Length">The size of the payload in bytes.</param>
/// <param name="Previous">The CRC of the previous record.</param>
/// <param name="KeyId">The id of the key that encrypts the payload.</param>
/// <param name="Durable">The position up to which the file was durable when this record was written. It shows whether a damaged record was
/// durable or only incomplete.</param>
/// <param name="Kind">The kind of the record.</param>
internal readonly record struct RecordHeader(int Length, uint Previous, uint KeyId, long Durable, RecordKind Kind)
{
    internal const int Size = 24;
    internal const int Alignment = 8;

    // The limit is the maximum size of an array. Entries are much smaller.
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

    /// <summary>Reads a possible header. Returns false if the bytes are not a header.</summary>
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

/// <summary>The kind of a record. 0 is not a kind, so zeros are never a valid record.</summary>
internal enum RecordKind : byte
{
    /// <summary>The first record of each segment, with the owner and the state of the log (<see cref="Preamble"/>).</summary>
    Preamble = 1,

    /// <summary>Entries, a hard state, or both, which became durable together (<see cref="BatchCodec"/>).</summary>
    Batch = 2,

    /// <summary>The log now starts with a durable snapshot (<see cref="SnapshotMark"/>).</summary>
    Mark = 3,

    /// <summary>The log was closed normally. This record only proves that everything before it was durable.</summary>
    Close = 4,

    /// <summary>The first record of a snapshot, with its description.</summary>
    SnapshotHead = 16,

    /// <summary>A chunk of the snapshot's content.</summary>
    SnapshotChunk = 17,

    /// <summary>The last record of a snapshot, with the size of its content.</summary>
    SnapshotEnd = 18,
}
