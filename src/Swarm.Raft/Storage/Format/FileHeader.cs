// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using Swarm.Raft.Internal;

namespace Swarm.Raft.Storage;

/// <summary>
/// The first 32 bytes of a segment or snapshot. They are never encrypted: magic (8), version (4), length (4), number (8), previous (4),
/// CRC-32C of these fields (4). This CRC is the initial value for the CRCs of all records in the file. So a record is valid only in its own
/// file.
/// </summary>
/// <param name="Magic">The type of the file.</param>
/// <param name="Number">Segment: its position in the log, from 1. Snapshot: its last entry.</param>
/// <param name="Previous">Segment: the CRC of the last record of the previous segment; 0 for the first segment.</param>
/// <param name="Length">Segment: the bytes that were prepared for it. The file is never shorter. Snapshot: 0.</param>
internal readonly record struct FileHeader(ulong Magic, ulong Number, uint Previous, uint Length = 0)
{
    internal const int Size = 32;

    // "SwarmLog" and "SwarmSnp" in ASCII.
    internal const ulong Segment = 0x676f_4c6d_7261_7753;
    internal const ulong Snapshot = 0x706e_536d_7261_7753;

    private const uint Version = 1;

    /// <summary>Writes the header.</summary>
    /// <returns>The CRC of the header.</returns>
    internal uint Write(Span<byte> to)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(to, Magic);
        BinaryPrimitives.WriteUInt32LittleEndian(to[8..], Version);
        BinaryPrimitives.WriteUInt32LittleEndian(to[12..], Length);
        BinaryPrimitives.WriteUInt64LittleEndian(to[16..], Number);
        BinaryPrimitives.WriteUInt32LittleEndian(to[24..], Previous);
        uint crc = Crc32C.Append(Crc32C.Start, to[..28]);
        BinaryPrimitives.WriteUInt32LittleEndian(to[28..], crc);
        return crc;
    }

    /// <summary>Reads and checks the header.</summary>
    /// <exception cref="LogCorruptedException">The header is damaged, or has a later version.</exception>
    internal static FileHeader Read(ReadOnlySpan<byte> from, ulong magic, string file, out uint crc)
    {
        if (from.Length < Size)
        {
            throw new LogCorruptedException(file, 0, $"the file has only {from.Length} bytes, but its header has {Size}");
        }

        crc = BinaryPrimitives.ReadUInt32LittleEndian(from[28..]);
        if (BinaryPrimitives.ReadUInt64LittleEndian(from) != magic || Crc32C.Append(Crc32C.Start, from[..28]) != crc)
        {
            throw new LogCorruptedException(file, 0, $"the header, which is the first {Size} bytes, is damaged");
        }

        uint version = BinaryPrimitives.ReadUInt32LittleEndian(from[8..]);
        return version == Version
            ? new FileHeader(
                magic,
                BinaryPrimitives.ReadUInt64LittleEndian(from[16..]),
                BinaryPrimitives.ReadUInt32LittleEndian(from[24..]),
                BinaryPrimitives.ReadUInt32LittleEndian(from[12..])
            )
            : throw new LogCorruptedException(
                file,
                8,
                $"its format version is {version}, but this program supports only version {Version}",
                LogProblem.UnsupportedVersion,
                "Start the newer version of the program that wrote this file."
            );
    }
}
