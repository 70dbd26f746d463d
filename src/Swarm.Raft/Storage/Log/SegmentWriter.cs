// SPDX-License-Identifier: Apache-2.0
using System.Numerics;

namespace Swarm.Raft.Storage;

/// <summary>
/// Appends records to one segment. They are collected in memory and written together. They are durable after <see cref="Sync"/>.
/// </summary>
internal sealed class SegmentWriter : IDisposable
{
    private readonly IBlockFile _file;
    private readonly RecordBuffer _buffer;
    private readonly RecordEncryptor _encryptor;
    private readonly long _recordsStart;
    private long _length;
    private long _written;
    private bool _dirty;

    /// <summary>Continues a segment after its existing records.</summary>
    /// <param name="file">The segment. All its data is durable.</param>
    /// <param name="buffer">An empty buffer for new records.</param>
    /// <param name="encryptor">The encryptor for this file.</param>
    /// <param name="info">The information about this segment.</param>
    /// <param name="recordsStart">The position of the first record after the preamble.</param>
    /// <param name="end">The end of the existing records.</param>
    internal SegmentWriter(IBlockFile file, RecordBuffer buffer, RecordEncryptor encryptor, SegmentInfo info, long recordsStart, long end)
    {
        _file = file;
        _buffer = buffer;
        _encryptor = encryptor;
        Info = info;
        _recordsStart = recordsStart;
        _length = file.Length;
        _written = end;
        Durable = end;
    }

    internal SegmentInfo Info { get; }

    /// <summary>The position up to which the file is durable.</summary>
    internal long Durable { get; private set; }

    /// <summary>The position of the next record.</summary>
    internal long Position => _written + _buffer.Count;

    /// <summary>The CRC of the last record.</summary>
    internal uint Chain => _encryptor.Last;

    /// <summary>
    /// Returns whether there is space for a record, and for an empty record after it. This is always true for a segment without records,
    /// because the file can grow.
    /// </summary>
    internal bool HasSpace(int body) => Position + _encryptor.Total(body) + _encryptor.Total(0) <= _length || Position == _recordsStart;

    /// <summary>Gets space for the content of a record. Call <see cref="End"/> when the content is complete.</summary>
    internal Span<byte> Begin(int body)
    {
        int total = _encryptor.Total(body);
        if (_buffer.Count > 0 && _buffer.Count + total > RecordBuffer.MaxGather)
        {
            WriteOut();
        }

        return _buffer.Reserve(total).Slice(RecordHeader.Size, body);
    }

    internal void End(int body, RecordKind kind)
    {
        int total = _encryptor.Total(body);
        _encryptor.Encrypt(_buffer.Reserve(total), body, kind, Position, Durable);
        _buffer.Commit(total);
        Info.AddKey(_encryptor.KeyId);
    }

    internal void Sync()
    {
        if (_buffer.Count > 0)
        {
            WriteOut();
        }

        if (_dirty)
        {
            _file.Flush();
            _dirty = false;
            Durable = _written;
        }
    }

    public void Dispose() => _file.Dispose();

    private void WriteOut()
    {
        _file.WriteAt(_written, _buffer.Written);
        _dirty = true;
        _written += _buffer.Count;
        _buffer.Clear();
        if (_written > _length)
        {
            Info.Length = _length = _written;
        }
    }
}

/// <summary>
/// Records that are not written yet. The log uses one array for its complete life. The array grows for a large record, and shrinks again
/// after it.
/// </summary>
internal sealed class RecordBuffer
{
    /// <summary>The maximum size before the buffer is written, in bytes. It limits the memory for large batches.</summary>
    internal const int MaxGather = 1024 * 1024;

    private const int Initial = 16 * 1024;
    private const int MaxKept = 4 * 1024 * 1024;
    private byte[] _bytes = new byte[Initial];

    internal int Count { get; private set; }

    internal ReadOnlySpan<byte> Written => _bytes.AsSpan(0, Count);

    /// <summary>Gets space for one more record. Call <see cref="Commit"/> when the record is complete.</summary>
    internal Span<byte> Reserve(int size)
    {
        if (_bytes.Length - Count < size)
        {
            int desired = checked(Count + size);
            byte[] larger = new byte[desired <= 1 << 30 ? (int)BitOperations.RoundUpToPowerOf2((uint)desired) : desired];
            Written.CopyTo(larger);
            _bytes = larger;
        }

        return _bytes.AsSpan(Count, size);
    }

    internal void Commit(int size) => Count += size;

    internal void Clear()
    {
        Count = 0;
        if (_bytes.Length > MaxKept)
        {
            _bytes = new byte[Initial];
        }
    }
}
