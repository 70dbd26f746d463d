// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Internal;

namespace Swarm.Raft.Storage;

/// <summary>
/// Writes the content of a snapshot: the program's own snapshot, or one from the leader. It has its own file and memory (two times 64 KiB),
/// and shares nothing with the log. So it can run on any thread while the log is written. Not thread-safe. Only <see cref="Complete"/>
/// gives the snapshot its final name. If the stream is disposed before that, or after a crash, the snapshot is deleted. All calls wait only
/// for the disk, and the asynchronous ones are in fact synchronous.
/// </summary>
public sealed class SnapshotWriteStream : Stream
{
    // Flush regularly. A single flush of hundreds of MiB at the end would delay the flushes of the log for a long time.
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

    /// <summary>Gets the description of the snapshot.</summary>
    public SnapshotMetadata Metadata { get; }

    /// <summary>Gets whether the snapshot is complete and durable.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>Returns false.</summary>
    public override bool CanRead => false;

    /// <summary>Returns false.</summary>
    public override bool CanSeek => false;

    /// <summary>Returns true until the snapshot is complete or disposed.</summary>
    public override bool CanWrite => !_closed;

    /// <summary>Gets the number of bytes that were written.</summary>
    public override long Length => _bytes + _filled;

    /// <summary>Gets the number of bytes that were written. Cannot be set.</summary>
    public override long Position
    {
        get => Length;
        set => throw new NotSupportedException("A snapshot can only be written, from its beginning to its end.");
    }

    /// <summary>The id of the key that encrypts the first record. Later records can have a newer key, but never an older one.</summary>
    internal uint KeyId { get; }

    internal long FileLength => _position;

    /// <summary>Writes the next part of the content.</summary>
    /// <param name="buffer">The data.</param>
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

    /// <summary>Writes the next part of the content.</summary>
    /// <param name="buffer">Contains the data.</param>
    /// <param name="offset">The position of the first byte in the buffer.</param>
    /// <param name="count">The number of bytes.</param>
    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    /// <summary>Writes the next part of the content. This method is synchronous.</summary>
    /// <param name="buffer">The data.</param>
    /// <param name="cancellationToken">Checked before the write.</param>
    /// <returns>A completed task.</returns>
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        Write(buffer.Span);
        return ValueTask.CompletedTask;
    }

    /// <summary>Writes the next part of the content. This method is synchronous.</summary>
    /// <param name="buffer">Contains the data.</param>
    /// <param name="offset">The position of the first byte in the buffer.</param>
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
    /// Completes the snapshot. On return it is durable and has its final name. The log does not use it yet. For the program's own snapshot,
    /// call <see cref="RaftDisk.UseSnapshot(SnapshotMetadata)"/> next. For a snapshot from the leader,
    /// <see cref="RaftDisk.Write(in Ready)"/> does this.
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
            _store?.OnEnded(this);
        }
    }

    /// <summary>Not supported.</summary>
    /// <param name="buffer">Not used.</param>
    /// <param name="offset">Not used.</param>
    /// <param name="count">Not used.</param>
    /// <returns>Nothing.</returns>
    public override int Read(byte[] buffer, int offset, int count) =>
        throw new NotSupportedException("A snapshot can only be written, from its beginning to its end.");

    /// <summary>Not supported.</summary>
    /// <param name="offset">Not used.</param>
    /// <param name="origin">Not used.</param>
    /// <returns>Nothing.</returns>
    public override long Seek(long offset, SeekOrigin origin) =>
        throw new NotSupportedException("A snapshot can only be written, from its beginning to its end.");

    /// <summary>Not supported.</summary>
    /// <param name="value">Not used.</param>
    public override void SetLength(long value) =>
        throw new NotSupportedException("A snapshot can only be written, from its beginning to its end.");

    /// <summary>Closes the file. An incomplete snapshot is deleted.</summary>
    /// <param name="disposing">True for a call to Dispose, false for the finalizer.</param>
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
                // The next start deletes the file. The caller must see the original error, not this one.
            }
            finally
            {
                _store?.OnEnded(this);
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
