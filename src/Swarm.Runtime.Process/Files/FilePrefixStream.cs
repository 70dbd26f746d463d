// SPDX-License-Identifier: Apache-2.0
using Microsoft.Win32.SafeHandles;

namespace Swarm.Runtime.Process;

/// <summary>Reads exactly the announced length of a file that may still be growing. Does not own the handle.</summary>
internal sealed class FilePrefixStream(SafeFileHandle file, long length) : Stream
{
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

    public override int Read(byte[] buffer, int offset, int count) =>
        Limit(count) == 0 ? 0 : Advance(RandomAccess.Read(file, buffer.AsSpan(offset, Limit(count)), _position));

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        int count = Limit(buffer.Length);
        return count == 0 ? 0 : Advance(await RandomAccess.ReadAsync(file, buffer[..count], _position, cancellationToken));
    }

    public override void Flush() { }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    private int Limit(int count) => (int)Math.Min(count, length - _position);

    private int Advance(int count)
    {
        _position += count;
        return count > 0 ? count : throw new IOException("the file was truncated while it was being read");
    }
}
