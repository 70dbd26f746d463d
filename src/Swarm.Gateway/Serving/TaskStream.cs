// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Gateway.Serving;

/// <summary>
/// Wraps an HTTP/1.1 connection to a task. A task may reject an upload and close the connection midway, but .NET reads the response only
/// after sending the whole request. This stream discards the remaining writes so that the client still gets the response.
/// </summary>
/// <param name="inner">The connection.</param>
internal sealed class TaskStream(Stream inner, TimeProvider time) : Stream
{
    // Stop discarding eventually, or an endless upload would never notice that the task has died.
    private static readonly TimeSpan MaxDiscardTime = TimeSpan.FromMinutes(1);

    private long? _failedAt;

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_failedAt is { } failedAt)
        {
            if (time.GetElapsedTime(failedAt) > MaxDiscardTime)
            {
                throw new IOException("the task closed the connection");
            }

            return;
        }

        try
        {
            await inner.WriteAsync(buffer, cancellationToken);
        }
        catch (IOException) when (!cancellationToken.IsCancellationRequested)
        {
            _failedAt = time.GetTimestamp();
        }
    }

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        inner.ReadAsync(buffer, cancellationToken);

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        inner.ReadAsync(buffer, offset, count, cancellationToken);

    public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

    public override int Read(byte[] buffer, int offset, int count) => inner.Read(buffer, offset, count);

    public override void Write(byte[] buffer, int offset, int count) => inner.Write(buffer, offset, count);

    public override void Flush() => inner.Flush();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            inner.Dispose();
        }

        base.Dispose(disposing);
    }
}
