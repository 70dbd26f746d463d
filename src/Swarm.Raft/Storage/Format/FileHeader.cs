// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using Swarm.Raft.Internal;

namespace Swarm.Raft.Storage;

/// <summary>
/// The unencrypted 32-byte header of a segment or snapshot: magic (8), version (4), length (4), number (8), previous (4), CRC-32C (4). Its
/// CRC seeds the CRC of every record, which ties the records to this file.
/// </summary>
/// <param name="Magic">Identifies the file type.</param>
/// <param name="Number">A segment's one-based sequence number, or a snapshot's last index.</param>
/// <param name="Previous">For a segment, the CRC of the previous segment's last record, or 0 if it is the first.</param>
/// <param name="Length">A segment's preallocated (and therefore minimum) size in bytes, or 0 for a snapshot.</param>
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

    /// <summary>Reads and validates the header.</summary>
    /// <exception cref="LogCorruptedException">The header is corrupt or has an unsupported version.</exception>
    internal static FileHeader Read(ReadOnlySpan<byte> from, ulong magic, string file, out uint crc)
    {
        if (from.Length < Size)
        {
            throw new LogCorruptedException(file, 0, $"the file is only {from.Length} bytes long, shorter than its {Size}-byte header");
        }

        crc = BinaryPrimitives.ReadUInt32LittleEndian(from[28..]);
        if (BinaryPrimitives.ReadUInt64LittleEndian(from) != magic || Crc32C.Append(Crc32C.Start, from[..28]) != crc)
        {
            throw new LogCorruptedException(file, 0, $"the header (the first {Size} bytes) is corrupt");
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
                $"its format version is {version}, but this application supports only version {Version}",
                LogProblem.UnsupportedVersion,
                "Use the newer version of the application that wrote this file."
            );
    }
}
