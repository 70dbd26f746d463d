// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using Swarm.Raft.Internal;

namespace Swarm.Raft.Storage;

/// <summary>
/// A position up to which the log was durable. It is stored in a file of its own, because the log cannot show that its end is missing. So
/// damage to the last write differs from an incomplete write. It is the persist record of Alagappan et al., "Protocol-Aware Recovery for
/// Consensus-Based Storage" (FAST 2018), §3.3.3.
/// </summary>
/// <param name="Segment">The number of the segment.</param>
/// <param name="Offset">The position in this segment.</param>
/// <param name="Chain">The CRC of the record before this position. The segments of an earlier log have the same names, but other CRCs.</param>
internal readonly record struct LogEnd(ulong Segment, long Offset, uint Chain)
{
    internal const int Size = 24;

    /// <summary>Gets the position before the first segment. A new log stores it first, so a log never lacks this file.</summary>
    internal static LogEnd Start => default;

    internal bool IsDiscarded => Segment == ulong.MaxValue;

    /// <summary>Gets the position that no log reaches. It is stored while the files of a damaged log are moved.</summary>
    /// <param name="nextChain">The start of the chain of the next log.</param>
    internal static LogEnd Discarded(uint nextChain) => new(ulong.MaxValue, 0, nextChain);

    /// <summary>Reads the position of a directory. Null if its file is missing or damaged.</summary>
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

    /// <summary>Replaces the file of a directory. It is durable on return.</summary>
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

    /// <summary>Overwrites the position in its file. It lies in one sector, so a power failure leaves the old or the new one.</summary>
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
