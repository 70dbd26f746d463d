// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// Reads a snapshot's content, verifying each chunk before returning any of it. Reaching the end of the stream guarantees that the content
/// is complete. The stream stays readable after the snapshot is superseded. This class is not thread-safe.
/// </summary>
public sealed class SnapshotReadStream : Stream
{
    private readonly RecordReader _records;
    private readonly List<(long Position, uint Chain)> _chunkStarts = [];
    private ArraySegment<byte> _chunk = ArraySegment<byte>.Empty;
    private long _bytes;
    private long _chunks;
    private long _position;
    private long? _length;
    private bool _ended;

    internal SnapshotReadStream(IBlockFile file, ILogCipher cipher)
    {
        _records = new RecordReader(file, FileHeader.Snapshot, cipher, 2 * SnapshotWriteStream.ChunkBytes, reuse: true);
        try
        {
            if (!_records.TryNext(out RecordHeader header, out ArraySegment<byte> body) || header.Kind != RecordKind.SnapshotHead)
            {
                throw Corrupted("its first record is corrupt");
            }

            KeyId = header.KeyId;
            Metadata = SnapshotHead.Read(body, _records.Path);
        }
        catch
        {
            _records.Dispose();
            throw;
        }
    }

    /// <summary>Gets the snapshot metadata.</summary>
    public SnapshotMetadata Metadata { get; }

    /// <summary>Gets the file size in bytes, including framing overhead.</summary>
    internal long FileLength => _records.Length;

    /// <summary>Returns true.</summary>
    public override bool CanRead => true;

    /// <summary>Returns true.</summary>
    public override bool CanSeek => true;

    /// <summary>Returns false.</summary>
    public override bool CanWrite => false;

    /// <summary>Gets the content size in bytes. The first call reads and verifies the rest of the file.</summary>
    public override long Length
    {
        get
        {
            while (_length is null)
            {
                Next();
            }

            return _length.Value;
        }
    }

    /// <summary>Gets or sets the position of the next read. Skipped content is still read and verified.</summary>
    public override long Position
    {
        get => _position;
        set
        {
            ArgumentOutOfRangeException.ThrowIfNegative(value);
            _position = value;
        }
    }

    internal uint KeyId { get; }

    /// <summary>Reads snapshot content into a buffer.</summary>
    /// <param name="buffer">The buffer to read into.</param>
    /// <returns>The number of bytes read, or 0 at the end of the stream.</returns>
    /// <exception cref="LogCorruptedException">The file is corrupt.</exception>
    /// <exception cref="LogIOException">The disk failed.</exception>
    public override int Read(Span<byte> buffer)
    {
        if (_position < _bytes - _chunk.Count)
        {
            Rewind();
        }

        while (_position >= _bytes)
        {
            if (_ended)
            {
                return 0;
            }

            Next();
        }

        int left = (int)(_bytes - _position);
        int read = Math.Min(buffer.Length, left);
        _chunk.AsSpan(_chunk.Count - left, read).CopyTo(buffer);
        _position += read;
        return read;
    }

    /// <summary>Reads snapshot content into a buffer.</summary>
    /// <param name="buffer">The buffer to read into.</param>
    /// <param name="offset">The starting offset in the buffer.</param>
    /// <param name="count">The maximum number of bytes.</param>
    /// <returns>The number of bytes read, or 0 at the end of the stream.</returns>
    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    /// <summary>Reads snapshot content into a buffer. Always completes synchronously.</summary>
    /// <param name="buffer">The buffer to read into.</param>
    /// <param name="cancellationToken">Checked before the read.</param>
    /// <returns>The number of bytes read, or 0 at the end of the stream.</returns>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        return ValueTask.FromResult(Read(buffer.Span));
    }

    /// <summary>Reads snapshot content into a buffer. Always completes synchronously.</summary>
    /// <param name="buffer">The buffer to read into.</param>
    /// <param name="offset">The starting offset in the buffer.</param>
    /// <param name="count">The maximum number of bytes.</param>
    /// <param name="cancellationToken">Checked before the read.</param>
    /// <returns>The number of bytes read, or 0 at the end of the stream.</returns>
    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <summary>Does nothing.</summary>
    public override void Flush() { }

    /// <inheritdoc/>
    public override long Seek(long offset, SeekOrigin origin) =>
        Position = origin switch
        {
            SeekOrigin.Begin => offset,
            SeekOrigin.Current => Position + offset,
            SeekOrigin.End => Length + offset,
            _ => throw new ArgumentOutOfRangeException(nameof(origin)),
        };

    /// <summary>Not supported.</summary>
    /// <param name="value">Not used.</param>
    public override void SetLength(long value) => throw new NotSupportedException("A snapshot can only be read sequentially.");

    /// <summary>Not supported.</summary>
    /// <param name="buffer">Not used.</param>
    /// <param name="offset">Not used.</param>
    /// <param name="count">Not used.</param>
    public override void Write(byte[] buffer, int offset, int count) =>
        throw new NotSupportedException("A snapshot can only be read sequentially.");

    /// <summary>Reads and verifies the remaining content.</summary>
    internal void Verify()
    {
        while (!_ended)
        {
            Next();
        }
    }

    /// <summary>Closes the file.</summary>
    /// <param name="disposing">True if called from Dispose; false if called from a finalizer.</param>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _records.Dispose();
        }

        base.Dispose(disposing);
    }

    private void Rewind()
    {
        // Every chunk but the last is full.
        _chunks = _position / SnapshotWriteStream.ChunkBytes;
        _bytes = _chunks * SnapshotWriteStream.ChunkBytes;
        _ended = false;
        (long position, uint chain) = _chunkStarts[(int)_chunks];
        _records.Rewind(position, chain);
    }

    private void Next()
    {
        _chunk = ArraySegment<byte>.Empty;
        if (_chunks == _chunkStarts.Count)
        {
            _chunkStarts.Add((_records.Position, _records.Chain));
        }

        if (!_records.TryNext(out RecordHeader header, out ArraySegment<byte> body))
        {
            throw Corrupted("a chunk is corrupt");
        }

        if (header.Kind == RecordKind.SnapshotChunk)
        {
            _chunk = body;
            _bytes += body.Count;
            _chunks++;
            return;
        }

        var end = new BodyReader(body, _records.Path, _records.Position);
        if (
            header.Kind != RecordKind.SnapshotEnd
            || end.ReadUInt64() != (ulong)_bytes
            || end.ReadUInt64() != (ulong)_chunks
            || _records.Position != _records.Length
        )
        {
            throw Corrupted($"its last record does not match its content of {_bytes} bytes in {_chunks} chunks");
        }

        _length = _bytes;
        _ended = true;
    }

    private LogCorruptedException Corrupted(string finding) => new(_records.Path, _records.Position, finding);
}
