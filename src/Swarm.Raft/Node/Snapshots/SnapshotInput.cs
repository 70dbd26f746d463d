// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// Presents the rest of a stream as if it were a whole file: positions start at zero, and only the last read is short. Code that was tested
/// with a <see cref="MemoryStream"/> tends to rely on both.
/// </summary>
internal sealed class SnapshotInput(Stream inner) : StateMachineStream
{
    private long _position;

    public override bool CanRead => true;

    public override bool CanSeek => inner.CanSeek;

    public override bool CanWrite => false;

    public override long Length => inner.Length - inner.Position + _position;

    public override long Position
    {
        get => _position;
        set
        {
            ArgumentOutOfRangeException.ThrowIfNegative(value);
            inner.Position += value - _position;
            _position = value;
        }
    }

    /// <summary>Gets the furthest position that a read has reached.</summary>
    internal long Extent { get; private set; }

    public override int Read(Span<byte> buffer)
    {
        int read = inner.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false);
        _position += read;
        Extent = Math.Max(Extent, _position);
        return read;
    }
}
