// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.ComponentModel;

namespace Swarm.Raft.Internal;

/// <summary>
/// Reads little-endian values from untrusted input, throwing <see cref="FormatException"/> if it is malformed. Counts are validated against
/// the remaining data before anything is allocated.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public ref struct LittleEndianReader(ReadOnlyMemory<byte> data)
{
    private int _position;

    /// <summary>Reads one byte.</summary>
    public byte ReadByte() => Take(1).Span[0];

    /// <summary>Reads a 32-bit unsigned integer.</summary>
    public uint ReadUInt32() => BinaryPrimitives.ReadUInt32LittleEndian(Take(4).Span);

    /// <summary>Reads a 64-bit unsigned integer.</summary>
    public ulong ReadUInt64() => BinaryPrimitives.ReadUInt64LittleEndian(Take(8).Span);

    /// <summary>Reads a length-prefixed byte sequence without copying it.</summary>
    public ReadOnlyMemory<byte> ReadBytes() => Take(ReadCount(1));

    /// <summary>Reads a list of member ids, in ascending order.</summary>
    internal ulong[] ReadIds()
    {
        int count = ReadCount(8);
        ulong[] ids = count == 0 ? [] : new ulong[count];
        ulong last = 0;
        for (int i = 0; i < ids.Length; i++)
        {
            ulong id = ReadUInt64();
            ids[i] =
                id > last
                    ? id
                    : throw new FormatException($"A Raft message is not valid at byte {_position - 8}: member {id} follows member {last}.");
            last = id;
        }

        return ids;
    }

    /// <summary>Reads an item count, and checks that enough data remains for that many items of the given minimum size.</summary>
    public int ReadCount(int itemBytes)
    {
        uint count = ReadUInt32();
        return count <= (data.Length - _position) / itemBytes
            ? (int)count
            : throw new FormatException(
                $"A Raft message is truncated: {count} items were expected at byte {_position}, but only {data.Length - _position} bytes follow."
            );
    }

    /// <summary>Throws if any data remains unread.</summary>
    public readonly void EnsureConsumed()
    {
        if (_position != data.Length)
        {
            throw new FormatException($"A Raft message ends at byte {_position}, but the data has {data.Length} bytes.");
        }
    }

    private ReadOnlyMemory<byte> Take(int count)
    {
        if (count > data.Length - _position)
        {
            throw new FormatException(
                $"A Raft message is truncated: {count} bytes were expected at byte {_position}, but only {data.Length - _position} follow."
            );
        }

        ReadOnlyMemory<byte> taken = data.Slice(_position, count);
        _position += count;
        return taken;
    }
}
