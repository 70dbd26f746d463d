// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;

namespace Swarm.Raft.Storage;

/// <summary>
/// Reads fields sequentially from a record. Its CRC has already been verified, so an invalid value means that something else wrote it.
/// Errors include the file name.
/// </summary>
internal struct BodyReader(ArraySegment<byte> body, string file, long offset)
{
    private ArraySegment<byte> _rest = body;

    internal readonly int Remaining => _rest.Count;

    internal uint ReadUInt32() => BinaryPrimitives.ReadUInt32LittleEndian(ReadBytes(4));

    internal ulong ReadUInt64() => BinaryPrimitives.ReadUInt64LittleEndian(ReadBytes(8));

    internal ArraySegment<byte> ReadBytes(long count)
    {
        if (count < 0 || count > _rest.Count)
        {
            throw CreateCorruptionError($"a record is {count - _rest.Count} bytes too short");
        }

        ArraySegment<byte> bytes = _rest[..(int)count];
        _rest = _rest[(int)count..];
        return bytes;
    }

    internal readonly void EnsureConsumed()
    {
        if (_rest.Count != 0)
        {
            throw CreateCorruptionError($"a record is {_rest.Count} bytes too long");
        }
    }

    internal readonly LogCorruptedException CreateCorruptionError(string detail) => new(file, offset, detail);
}
