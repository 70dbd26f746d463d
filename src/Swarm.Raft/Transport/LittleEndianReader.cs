// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;

namespace Swarm.Raft;

/// <summary>
/// Reads little-endian numbers and bytes from data that another process sent. Each error is a <see cref="FormatException"/>. A count is
/// checked against the remaining data before anything is allocated.
/// </summary>
internal ref struct LittleEndianReader(ReadOnlyMemory<byte> data)
{
    private int _at;

    internal byte Byte() => Take(1).Span[0];

    internal uint UInt32() => BinaryPrimitives.ReadUInt32LittleEndian(Take(4).Span);

    internal ulong UInt64() => BinaryPrimitives.ReadUInt64LittleEndian(Take(8).Span);

    /// <summary>Reads a length and this number of bytes. They are not copied.</summary>
    internal ReadOnlyMemory<byte> Bytes() => Take(Count(1));

    /// <summary>Reads a list of member ids, in ascending order.</summary>
    internal ulong[] Ids()
    {
        int count = Count(8);
        ulong[] ids = count == 0 ? [] : new ulong[count];
        ulong last = 0;
        for (int i = 0; i < ids.Length; i++)
        {
            ulong id = UInt64();
            ids[i] =
                id > last
                    ? id
                    : throw new FormatException($"A Raft message is not valid at byte {_at - 8}: member {id} follows member {last}.");
            last = id;
        }

        return ids;
    }

    /// <summary>Reads a number of items. Each item needs at least the given number of bytes.</summary>
    internal int Count(int itemBytes)
    {
        uint count = UInt32();
        return count <= (data.Length - _at) / itemBytes
            ? (int)count
            : throw new FormatException(
                $"A Raft message is incomplete: {count} items were expected at byte {_at}, but only {data.Length - _at} bytes follow."
            );
    }

    internal readonly void End()
    {
        if (_at != data.Length)
        {
            throw new FormatException($"A Raft message ends at byte {_at}, but the data has {data.Length} bytes.");
        }
    }

    private ReadOnlyMemory<byte> Take(int count)
    {
        if (count > data.Length - _at)
        {
            throw new FormatException(
                $"A Raft message is incomplete: {count} bytes were expected at byte {_at}, but only {data.Length - _at} follow."
            );
        }

        ReadOnlyMemory<byte> taken = data.Slice(_at, count);
        _at += count;
        return taken;
    }
}
