// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>The content of a file that is arriving on a channel. Not thread-safe.</summary>
internal sealed class TaskFileContent(TaskChannel channel, long length) : Stream
{
    private ReadOnlyMemory<byte> _chunk;
    private long _position;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => length;

    public override long Position
    {
        get => _position;
        set => throw new NotSupportedException();
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        ReadOnlyMemory<byte> data = await TakeAsync(buffer.Length, cancellationToken);
        data.CopyTo(buffer);
        return data.Length;
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    // The base implementation would resume outside the caller's mailbox.
    public override async Task CopyToAsync(Stream destination, int bufferSize, CancellationToken cancellationToken)
    {
        while (_position < length)
        {
            await destination.WriteAsync(await TakeAsync(int.MaxValue, cancellationToken), cancellationToken);
        }
    }

    public override int Read(byte[] buffer, int offset, int count) =>
        throw new NotSupportedException("A task's file must be read asynchronously. Use ReadAsync or CopyToAsync.");

    public override void Flush() { }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    private async ValueTask<ReadOnlyMemory<byte>> TakeAsync(int maxBytes, CancellationToken cancellationToken)
    {
        while (_chunk.IsEmpty && _position < length)
        {
            TaskFrame? frame = await channel.ReadUntilEndAsync(TaskFrame.FrameOneofCase.Data, cancellationToken);
            if (frame is null || frame.Data.Length > length - _position)
            {
                throw new SwarmException(SwarmErrorCode.InvalidArgument, $"a file does not match its declared length of {length} bytes");
            }

            _chunk = frame.Data.Memory;
        }

        ReadOnlyMemory<byte> data = _chunk[..Math.Min(maxBytes, _chunk.Length)];
        _chunk = _chunk[data.Length..];
        _position += data.Length;
        return data;
    }
}
