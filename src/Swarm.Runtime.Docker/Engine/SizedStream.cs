// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Docker.Engine;

/// <summary>
/// Exposes a fixed-length prefix of a forward-only stream. It claims to be seekable, because <c>TarWriter</c> only reads the length of
/// seekable streams.
/// </summary>
internal sealed class SizedStream(Stream data, long length) : Stream
{
    private const string OnlyForward = "This stream can only be read sequentially.";

    private long _position;

    public override bool CanRead => true;

    public override bool CanSeek => true;

    public override bool CanWrite => false;

    public override long Length => length;

    public override long Position
    {
        get => _position;
        set => throw new NotSupportedException(OnlyForward);
    }

    public override void Flush() { }

    public override int Read(byte[] buffer, int offset, int count)
    {
        int read = data.Read(buffer, offset, (int)Math.Min(count, length - _position));
        _position += read;
        return read;
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        int count = (int)Math.Min(buffer.Length, length - _position);
        int read = count == 0 ? 0 : await data.ReadAsync(buffer[..count], cancellationToken);
        _position += read;
        return read > 0 || count == 0 ? read : throw new EndOfStreamException();
    }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException(OnlyForward);

    public override void SetLength(long value) => throw new NotSupportedException(OnlyForward);

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException(OnlyForward);
}
