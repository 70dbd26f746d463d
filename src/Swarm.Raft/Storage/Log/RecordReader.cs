// SPDX-License-Identifier: Apache-2.0
using System.Buffers;

namespace Swarm.Raft.Storage;

/// <summary>Reads the valid records of one file, in order.</summary>
internal sealed class RecordReader : IDisposable
{
    private readonly FileWindow _window;
    private readonly ILogCipher _cipher;
    private readonly bool _reuse;
    private readonly uint _seed;
    private byte[] _reused = [];

    /// <summary>Opens a file and reads its header.</summary>
    /// <param name="file">The file, which this reader disposes.</param>
    /// <param name="magic">The expected magic number.</param>
    /// <param name="cipher">Decrypts the records.</param>
    /// <param name="windowBytes">The number of bytes to read at a time.</param>
    /// <param name="reuse">True to reuse one buffer for all record bodies.</param>
    /// <exception cref="LogCorruptedException">The header is corrupt.</exception>
    internal RecordReader(IBlockFile file, ulong magic, ILogCipher cipher, int windowBytes, bool reuse)
    {
        _cipher = cipher;
        _reuse = reuse;
        _window = new FileWindow(file, windowBytes);
        try
        {
            Header = FileHeader.Read(_window.Get(0, FileHeader.Size), magic, Path, out _seed);
        }
        catch
        {
            _window.Dispose();
            throw;
        }

        Chain = _seed;
        Position = FileHeader.Size;
    }

    internal FileHeader Header { get; }

    internal uint Seed => _seed;

    internal string Path => _window.Path;

    internal long Length => _window.Length;

    /// <summary>The position of the next record.</summary>
    internal long Position { get; private set; }

    /// <summary>The CRC of the last record.</summary>
    internal uint Chain { get; private set; }

    /// <summary>Reads the record at <see cref="Position"/>. Returns false if it is invalid or breaks the CRC chain.</summary>
    /// <exception cref="LogCorruptedException">The CRC is correct, but the record cannot be decrypted.</exception>
    /// <exception cref="LogKeyException">The cipher does not have the key.</exception>
    internal bool TryNext(out RecordHeader header, out ArraySegment<byte> body)
    {
        body = default;
        if (!IsIntact(Position, out header) || header.Previous != Chain)
        {
            return false;
        }

        ReadOnlySpan<byte> record = _window.Get(Position, RecordHeader.Total(header.Length));
        byte[] payload = Payload(record.Slice(RecordHeader.Size, header.Length));
        body = RecordEncryptor.Decrypt(_cipher, payload, header.Length, header, Path, Header.Number, Position);
        Chain = RecordHeader.Stored(record);
        Position += record.Length;
        return true;
    }

    /// <summary>
    /// Finds a later record that proves the given offset was durable. Merely coming later is not proof, because it may have been part of
    /// the same torn write.
    /// </summary>
    /// <returns>The record's offset, or null if there is none.</returns>
    internal long? FindLaterDurableRecord(long place)
    {
        for (long at = place + RecordHeader.Alignment; at + RecordHeader.Size <= Length; at += RecordHeader.Alignment)
        {
            at = SkipZeros(at);
            ReadOnlySpan<byte> start = _window.Get(at, RecordHeader.Size);
            if (
                RecordHeader.TryRead(start, out RecordHeader header)
                && header.Durable > place
                && header.Durable <= at
                && IsIntact(at, out _)
            )
            {
                return at;
            }
        }

        return null;
    }

    /// <summary>
    /// Returns the offset of the next nonzero byte, rounded down to the record alignment, or the file length if there is none.
    /// </summary>
    internal long SkipZeros(long from)
    {
        while (from < Length)
        {
            ReadOnlySpan<byte> bytes = _window.Get(from, 64 * 1024);
            if (bytes.IsEmpty)
            {
                break;
            }

            int at = bytes.IndexOfAnyExcept((byte)0);
            if (at >= 0)
            {
                return from + (at & ~(RecordHeader.Alignment - 1));
            }

            from += bytes.Length;
        }

        return Length;
    }

    /// <summary>Counts the bytes and entries from the given offset through the last record.</summary>
    internal (long Bytes, int Entries) MeasureTail(long from)
    {
        long end = from;
        int entries = 0;
        for (long at = from; at < Length; at = SkipZeros(end))
        {
            // The first record is corrupt, but its header may be intact. Entries in encrypted records cannot be counted.
            ReadOnlySpan<byte> start = _window.Get(at, RecordHeader.Size + BatchCodec.CountEnd);
            int count =
                start.Length == RecordHeader.Size + BatchCodec.CountEnd
                && RecordHeader.TryRead(start, out RecordHeader header)
                && header.Kind == RecordKind.Batch
                && header.KeyId == 0
                    ? BatchCodec.ReadCount(start[RecordHeader.Size..], header.Length)
                    : 0;
            bool isIntact = IsIntact(at, out header);
            entries += isIntact || at == from ? count : 0;
            end = Math.Min(Length, at + (isIntact ? RecordHeader.Total(header.Length) : RecordHeader.Alignment));
        }

        return (end - from, entries);
    }

    /// <summary>Returns to an earlier <see cref="Position"/> and its <see cref="Chain"/>.</summary>
    internal void Rewind(long position, uint chain)
    {
        Position = position;
        Chain = chain;
    }

    public void Dispose() => _window.Dispose();

    private bool IsIntact(long offset, out RecordHeader header)
    {
        if (
            !RecordHeader.TryRead(_window.Get(offset, RecordHeader.Size), out header)
            || header.Length > Length - offset - RecordHeader.Size
        )
        {
            return false;
        }

        int total = RecordHeader.Total(header.Length);
        ReadOnlySpan<byte> record = _window.Get(offset, total);
        return record.Length == total && RecordHeader.Stored(record) == RecordHeader.Sum(record, _seed);
    }

    private byte[] Payload(ReadOnlySpan<byte> encryptedText)
    {
        if (!_reuse)
        {
            return encryptedText.ToArray();
        }

        if (_reused.Length < encryptedText.Length)
        {
            _reused = new byte[encryptedText.Length];
        }

        encryptedText.CopyTo(_reused);
        return _reused;
    }
}

/// <summary>Buffers sequential reads from a file. The buffer grows to fit the largest request.</summary>
internal sealed class FileWindow(IBlockFile file, int bytes) : IDisposable
{
    private byte[] _buffer = [];
    private long _start;
    private int _count;

    internal long Length { get; } = file.Length;

    internal string Path => file.Path;

    /// <summary>Returns a range of bytes, truncated at the end of the file. The span is valid until the next call.</summary>
    internal ReadOnlySpan<byte> Get(long offset, int count)
    {
        count = (int)Math.Clamp(Length - offset, 0, count);
        if (offset < _start || offset + count > _start + _count)
        {
            Fill(offset, count);
        }

        int from = (int)(offset - _start);
        return _buffer.AsSpan(from, Math.Min(count, _count - from));
    }

    public void Dispose()
    {
        Return();
        file.Dispose();
    }

    private void Fill(long offset, int count)
    {
        int desired = (int)Math.Min(Math.Max(count, bytes), Length - offset);
        if (_buffer.Length < desired)
        {
            Return();
            _buffer = ArrayPool<byte>.Shared.Rent(desired);
        }

        _start = offset;
        _count = 0;
        _count = file.ReadAt(offset, _buffer.AsSpan(0, desired));
    }

    private void Return()
    {
        if (_buffer.Length > 0)
        {
            ArrayPool<byte>.Shared.Return(_buffer, clearArray: true);
            _buffer = [];
        }
    }
}
