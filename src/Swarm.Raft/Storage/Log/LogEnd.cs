// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using Swarm.Raft.Internal;

namespace Swarm.Raft.Storage;

/// <summary>
/// The position up to which the log is known to be durable. It is kept in a separate file so that recovery can tell a missing or corrupt
/// tail from a torn write. This is the persist record from Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage" (FAST
/// 2018), §3.3.3.
/// </summary>
/// <param name="Segment">The segment number.</param>
/// <param name="Offset">The offset within the segment.</param>
/// <param name="Chain">
/// The CRC of the preceding record, which distinguishes this log from an earlier one with the same segment names.
/// </param>
internal readonly record struct LogEnd(ulong Segment, long Offset, uint Chain)
{
    internal const int Size = 24;

    /// <summary>Gets the position before the first segment. A new log writes this first, so the file always exists.</summary>
    internal static LogEnd Start => default;

    internal bool IsDiscarded => Segment == ulong.MaxValue;

    /// <summary>Returns the sentinel position that is stored while a corrupt log is being moved aside.</summary>
    /// <param name="nextChain">The initial CRC chain value for the next log.</param>
    internal static LogEnd Discarded(uint nextChain) => new(ulong.MaxValue, 0, nextChain);

    /// <summary>Reads the position stored in a directory, or returns null if the file is missing or corrupt.</summary>
    internal static LogEnd? Read(IBlockFileSystem files, string directory)
    {
        string path = Path.Combine(directory, FileNames.End);
        if (!files.Exists(path))
        {
            return null;
        }

        using IBlockFile file = files.Open(path, writable: false);
        Span<byte> bytes = stackalloc byte[Size];
        bool isValid =
            file.ReadAt(0, bytes) == Size
            && BinaryPrimitives.ReadUInt32LittleEndian(bytes[20..]) == Crc32C.Append(Crc32C.Start, bytes[..20]);
        return isValid
            ? new LogEnd(
                BinaryPrimitives.ReadUInt64LittleEndian(bytes),
                BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]),
                BinaryPrimitives.ReadUInt32LittleEndian(bytes[16..])
            )
            : null;
    }

    /// <summary>Durably replaces the position file in a directory.</summary>
    internal void Replace(IBlockFileSystem files, string directory)
    {
        string path = Path.Combine(directory, FileNames.End);
        using (IBlockFile file = files.Create(path + FileNames.UnfinishedSuffix))
        {
            Write(file);
            file.Flush();
        }

        files.Rename(path + FileNames.UnfinishedSuffix, path);
        files.SyncDirectory(directory);
    }

    /// <summary>Overwrites the position in place. It fits in one sector, so the write is atomic even if power fails.</summary>
    internal void Write(IBlockFile file)
    {
        Span<byte> bytes = stackalloc byte[Size];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Segment);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[8..], Offset);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[16..], Chain);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[20..], Crc32C.Append(Crc32C.Start, bytes[..20]));
        file.WriteAt(0, bytes);
    }
}
