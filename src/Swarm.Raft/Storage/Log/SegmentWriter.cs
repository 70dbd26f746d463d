// SPDX-License-Identifier: Apache-2.0
using System.Numerics;

namespace Swarm.Raft.Storage;

/// <summary>Appends records to a segment. Writes are buffered, and are not durable until <see cref="Sync"/> is called.</summary>
internal sealed class SegmentWriter : IDisposable
{
    private readonly IBlockFile _file;
    private readonly RecordBuffer _buffer;
    private readonly RecordEncryptor _encryptor;
    private readonly long _recordsStart;
    private long _length;
    private long _written;
    private bool _dirty;

    /// <summary>Creates a writer that appends after a segment's existing records.</summary>
    /// <param name="file">The segment file, which must be fully flushed.</param>
    /// <param name="buffer">An empty buffer for new records.</param>
    /// <param name="encryptor">The encryptor for this file.</param>
    /// <param name="info">The segment's metadata.</param>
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
    /// Returns whether a record fits, leaving room for a Close record. An empty segment accepts any size, because the file can grow.
    /// </summary>
    internal bool HasSpace(int body) => Position + _encryptor.Total(body) + _encryptor.Total(0) <= _length || Position == _recordsStart;

    /// <summary>Reserves space for a record body. Fill it, then call <see cref="End"/>.</summary>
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
/// Buffers unwritten records, and is reused for the lifetime of the log. It grows to fit a large record and shrinks afterward.
/// </summary>
internal sealed class RecordBuffer
{
    /// <summary>The size in bytes at which the buffer is written out, which bounds memory use for large batches.</summary>
    internal const int MaxGather = 1024 * 1024;

    private const int Initial = 16 * 1024;
    private const int MaxKept = 4 * 1024 * 1024;
    private byte[] _bytes = new byte[Initial];

    internal int Count { get; private set; }

    internal ReadOnlySpan<byte> Written => _bytes.AsSpan(0, Count);

    /// <summary>Reserves space for a record. Fill it, then call <see cref="Commit"/>.</summary>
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
