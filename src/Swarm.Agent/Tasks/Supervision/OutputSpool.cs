// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Google.Protobuf;
using Swarm.Rpc.Internal;

namespace Swarm.Agent.Tasks;

/// <summary>
/// Keeps the start of one output stream in a blob, with a write-behind buffer. Its content is always a prefix of the real output. Runs only
/// in the agent's mailbox.
/// </summary>
internal sealed class OutputSpool(TaskScope scope, TaskBlobs blobs, string name, long limit, StoredBytes initial)
{
    private const int BatchBytes = 48 * 1024;

    // Most programs exit sooner, and then small output never needs a file.
    private static readonly TimeSpan WriteDelay = TimeSpan.FromMilliseconds(100);

    private readonly List<byte> _buffer = [.. initial.Tail.Span];
    private long _stored = initial.BlobLength;
    private long _position;
    private Task _writing = Task.CompletedTask;
    private bool _hasFailed;
    private bool _isSealed;

    public long Length => _stored + _buffer.Count;

    public bool IsTruncated { get; private set; }

    /// <summary>Gets whether the spool holds exactly what the executor has delivered since the last rewind.</summary>
    public bool IsExact => !IsTruncated && _position == Length;

    /// <summary>Prepares for a replay from the first byte. Bytes that the spool already has are skipped.</summary>
    public void Rewind() => _position = 0;

    /// <summary>Adds a chunk. Only the disk applies backpressure; readers never do.</summary>
    /// <param name="offset">The chunk's position in the stream, or null if it follows the previous one.</param>
    public Task AppendAsync(ReadOnlyMemory<byte> chunk, long? offset = null)
    {
        _position = offset ?? _position;
        IsTruncated |= _position > Length;
        ReadOnlySpan<byte> data = chunk.Span[(int)Math.Clamp(Length - _position, 0, chunk.Length)..];
        _position += chunk.Length;
        if (_isSealed || IsTruncated || scope.IsStopped)
        {
            return Task.CompletedTask;
        }

        long room = _hasFailed ? Math.Min(limit - Length, StoredBytes.MaxInlineBytes - _buffer.Count) : limit - Length;
        int count = (int)Math.Clamp(room, 0, data.Length);
        IsTruncated = count < data.Length;
        _buffer.AddRange(data[..count]);
        scope.Notify();
        if (_writing.IsCompleted)
        {
            _writing = WriteBehindAsync();
            scope.Track(_writing);
        }

        return scope.UntilAsync(() => _buffer.Count < BatchBytes || _hasFailed || _isSealed);
    }

    /// <summary>Reads up to one frame at an offset below <see cref="Length"/>. Returns null if the blob is unreadable.</summary>
    public async Task<ByteString?> ReadAsync(long offset)
    {
        int count = (int)Math.Min(TaskChannel.MaxDataBytes, (offset < _stored ? _stored : Length) - offset);
        if (offset >= _stored)
        {
            return ByteString.CopyFrom(CollectionsMarshal.AsSpan(_buffer).Slice((int)(offset - _stored), count));
        }

        return await blobs.ReadAsync(name, offset, count) is { } data ? UnsafeByteOperations.UnsafeWrap(data) : null;
    }

    /// <summary>Stops accepting output, and makes the blob durable.</summary>
    /// <returns>The content to store in the program's record.</returns>
    public async Task<StoredBytes> SealAsync()
    {
        _isSealed = true;
        scope.Notify();
        await _writing;
        if (!_hasFailed && _buffer.Count > StoredBytes.MaxInlineBytes)
        {
            await WriteBufferAsync();
        }

        // A blob that could not be flushed may contain anything after a power loss.
        if (_stored > 0 && !await blobs.WriteAsync(name, _stored, default, flush: true))
        {
            IsTruncated = true;
            return StoredBytes.Empty;
        }

        if (_buffer.Count > StoredBytes.MaxInlineBytes)
        {
            IsTruncated = true;
            CollectionsMarshal.SetCount(_buffer, StoredBytes.MaxInlineBytes);
        }

        _buffer.TrimExcess();
        return new StoredBytes(_stored, ByteString.CopyFrom(CollectionsMarshal.AsSpan(_buffer)));
    }

    public Task DeleteAsync() => _stored > 0 || _hasFailed ? blobs.DeleteAsync(name) : Task.CompletedTask;

    private async Task WriteBehindAsync()
    {
        while (_buffer.Count > 0 && !_hasFailed)
        {
            await scope.UntilAsync(() => _buffer.Count >= BatchBytes || _isSealed, WriteDelay);
            if (_isSealed)
            {
                return;
            }

            await WriteBufferAsync();
        }
    }

    private async Task WriteBufferAsync()
    {
        byte[] data = [.. _buffer];
        _hasFailed = !await blobs.WriteAsync(name, _stored, data, flush: false);
        if (!_hasFailed)
        {
            _stored += data.Length;
            _buffer.RemoveRange(0, data.Length);
        }

        scope.Notify();
    }
}
