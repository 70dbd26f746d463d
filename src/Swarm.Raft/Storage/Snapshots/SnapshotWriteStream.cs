// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// Writes the content of a local or received snapshot. The snapshot is discarded if the stream is disposed, or the process crashes, before
/// <see cref="Complete"/>. The stream has a separate file and 64 KiB buffer, so it can be used concurrently with log writes, but it is not
/// thread-safe. Calls block only on disk I/O, and the asynchronous methods complete synchronously.
/// </summary>
public sealed class SnapshotWriteStream : Stream
{
    // Flush periodically, because one final flush of hundreds of MiB would stall log flushes.
    private const long SyncEvery = 4 * 1024 * 1024;

    private readonly IBlockFileSystem _files;
    private readonly string _temporary;
    private readonly IBlockFile _file;
    private readonly RecordEncryptor _encryptor;
    private readonly SnapshotStore? _store;
    private readonly byte[] _record;
    private int _filled;
    private long _position;
    private long _synced;
    private long _bytes;
    private long _chunks;
    private bool _closed;

    internal SnapshotWriteStream(
        IBlockFileSystem files,
        string temporary,
        ILogCipher cipher,
        SnapshotMetadata metadata,
        SnapshotStore? store
    )
    {
        _files = files;
        _temporary = temporary;
        _store = store;
        Metadata = metadata;
        int head = SnapshotHead.Size(metadata);
        _record = new byte[RecordHeader.Total(Math.Max(ChunkBytes, head) + cipher.Overhead)];
        _file = files.Create(_temporary);
        try
        {
            Span<byte> header = stackalloc byte[FileHeader.Size];
            uint seed = new FileHeader(FileHeader.Snapshot, metadata.Index, 0).Write(header);
            _file.WriteAt(0, header);
            _position = FileHeader.Size;
            _encryptor = new RecordEncryptor(cipher, _temporary, metadata.Index, seed, seed);
            SnapshotHead.Write(_record.AsSpan(RecordHeader.Size), metadata);
            WriteRecord(head, RecordKind.SnapshotHead);
            KeyId = _encryptor.KeyId;
        }
        catch
        {
            _file.Dispose();
            throw;
        }
    }

    /// <summary>The size of a chunk of content in bytes: 64 KiB.</summary>
    internal const int ChunkBytes = 64 * 1024;

    /// <summary>Gets the snapshot metadata.</summary>
    public SnapshotMetadata Metadata { get; }

    /// <summary>Gets whether the snapshot is complete and durable.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>Returns false.</summary>
    public override bool CanRead => false;

    /// <summary>Returns false.</summary>
    public override bool CanSeek => false;

    /// <summary>Returns true until the snapshot is complete or disposed.</summary>
    public override bool CanWrite => !_closed;

    /// <summary>Gets the number of bytes written.</summary>
    public override long Length => _bytes + _filled;

    /// <summary>Gets the number of bytes written. Setting the position is not supported.</summary>
    public override long Position
    {
        get => Length;
        set => throw new NotSupportedException("A snapshot can only be written sequentially.");
    }

    /// <summary>The id of the key that encrypts the first record. Later records can have a newer key, but never an older one.</summary>
    internal uint KeyId { get; }

    internal long FileLength => _position;

    /// <summary>Appends content to the snapshot.</summary>
    /// <param name="buffer">The data to write.</param>
    /// <exception cref="LogIOException">The disk failed. Dispose the snapshot. The log is not affected.</exception>
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        ObjectDisposedException.ThrowIf(_closed, this);
        while (!buffer.IsEmpty)
        {
            int more = Math.Min(buffer.Length, ChunkBytes - _filled);
            buffer[..more].CopyTo(_record.AsSpan(RecordHeader.Size + _filled));
            _filled += more;
            buffer = buffer[more..];
            if (_filled == ChunkBytes)
            {
                WriteChunk();
            }
        }
    }

    /// <summary>Appends content to the snapshot.</summary>
    /// <param name="buffer">The data to write.</param>
    /// <param name="offset">The starting offset in the buffer.</param>
    /// <param name="count">The number of bytes.</param>
    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    /// <summary>Appends content to the snapshot. Always completes synchronously.</summary>
    /// <param name="buffer">The data to write.</param>
    /// <param name="cancellationToken">Checked before the write.</param>
    /// <returns>A completed task.</returns>
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        Write(buffer.Span);
        return ValueTask.CompletedTask;
    }

    /// <summary>Appends content to the snapshot. Always completes synchronously.</summary>
    /// <param name="buffer">The data to write.</param>
    /// <param name="offset">The starting offset in the buffer.</param>
    /// <param name="count">The number of bytes.</param>
    /// <param name="cancellationToken">Checked before the write.</param>
    /// <returns>A completed task.</returns>
    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <summary>Does nothing. Only <see cref="Complete"/> makes the snapshot durable.</summary>
    public override void Flush() { }

    /// <summary>Does nothing.</summary>
    /// <param name="cancellationToken">Not used.</param>
    /// <returns>A completed task.</returns>
    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>
    /// Flushes the snapshot and renames it into place. To make the log use it, call <see cref="RaftDisk.UseSnapshot(SnapshotMetadata)"/>
    /// for a local snapshot, or <see cref="RaftDisk.Write(in Ready)"/> for one from the leader.
    /// </summary>
    /// <exception cref="LogIOException">The disk failed. Dispose the snapshot.</exception>
    public void Complete()
    {
        ObjectDisposedException.ThrowIf(_closed, this);
        if (_filled > 0)
        {
            WriteChunk();
        }

        var end = new SpanWriter(_record.AsSpan(RecordHeader.Size));
        end.WriteUInt64((ulong)_bytes);
        end.WriteUInt64((ulong)_chunks);
        WriteRecord(SnapshotHead.EndSize, RecordKind.SnapshotEnd);
        _file.Flush();
        _closed = true;
        _file.Dispose();
        try
        {
            _store?.Publish(this, _temporary);
            IsComplete = true;
        }
        finally
        {
            _store?.OnWriterClosed(this);
        }
    }

    /// <summary>Not supported.</summary>
    /// <param name="buffer">Not used.</param>
    /// <param name="offset">Not used.</param>
    /// <param name="count">Not used.</param>
    /// <returns>This method always throws.</returns>
    public override int Read(byte[] buffer, int offset, int count) =>
        throw new NotSupportedException("A snapshot can only be written sequentially.");

    /// <summary>Not supported.</summary>
    /// <param name="offset">Not used.</param>
    /// <param name="origin">Not used.</param>
    /// <returns>This method always throws.</returns>
    public override long Seek(long offset, SeekOrigin origin) =>
        throw new NotSupportedException("A snapshot can only be written sequentially.");

    /// <summary>Not supported.</summary>
    /// <param name="value">Not used.</param>
    public override void SetLength(long value) => throw new NotSupportedException("A snapshot can only be written sequentially.");

    /// <summary>Closes the file. An incomplete snapshot is deleted.</summary>
    /// <param name="disposing">True if called from Dispose; false if called from a finalizer.</param>
    protected override void Dispose(bool disposing)
    {
        if (disposing && !_closed)
        {
            _closed = true;
            _file.Dispose();
            try
            {
                _files.Delete(_temporary);
            }
            catch (LogIOException)
            {
                // Don't mask the original error. The file is deleted at the next startup.
            }
            finally
            {
                _store?.OnWriterClosed(this);
            }
        }

        base.Dispose(disposing);
    }

    private void WriteChunk()
    {
        int filled = _filled;
        _filled = 0;
        _bytes += filled;
        _chunks++;
        WriteRecord(filled, RecordKind.SnapshotChunk);
        if (_position - _synced >= SyncEvery)
        {
            _file.Flush();
            _synced = _position;
        }
    }

    private void WriteRecord(int body, RecordKind kind)
    {
        Span<byte> record = _record.AsSpan(0, _encryptor.Total(body));
        _encryptor.Encrypt(record, body, kind, _position, _synced);
        _file.WriteAt(_position, record);
        _position += record.Length;
    }
}
