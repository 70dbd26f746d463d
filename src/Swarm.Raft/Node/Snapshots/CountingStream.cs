// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Forwards writes to another stream until canceled, and counts their bytes in <see cref="Position"/>.</summary>
internal sealed class CountingStream(Stream inner, CancellationToken stop) : StateMachineStream
{
    private long _bytes;

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => _bytes;

    public override long Position
    {
        get => _bytes;
        set => throw new NotSupportedException("A captured snapshot is streamed to disk and cannot seek. Write it sequentially.");
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        stop.ThrowIfCancellationRequested();
        inner.Write(buffer);
        _bytes += buffer.Length;
    }
}
