// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Holds a snapshot in memory. Unlike a <see cref="MemoryStream"/>, it grows without copying and can exceed 2 GiB.</summary>
internal sealed class SnapshotBuffer : StateMachineStream
{
    // Large enough for the large object heap, where the garbage collector does not move it.
    private const int ChunkBytes = 128 * 1024;

    private readonly List<byte[]> _chunks = [];
    private long _length;
    private long _position;

    public override bool CanRead => false;

    public override bool CanSeek => true;

    public override bool CanWrite => true;

    public override long Length => _length;

    public override long Position
    {
        get => _position;
        set
        {
            ArgumentOutOfRangeException.ThrowIfNegative(value);
            _position = value;
        }
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        while (!buffer.IsEmpty)
        {
            int index = checked((int)(_position / ChunkBytes));
            while (_chunks.Count <= index)
            {
                _chunks.Add(new byte[ChunkBytes]);
            }

            Span<byte> space = _chunks[index].AsSpan((int)(_position % ChunkBytes));
            int count = Math.Min(space.Length, buffer.Length);
            buffer[..count].CopyTo(space);
            buffer = buffer[count..];
            _position += count;
            _length = Math.Max(_length, _position);
        }
    }

    /// <summary>Writes the content once, releasing memory along the way.</summary>
    internal void DrainTo(Stream output)
    {
        for (int i = 0; i < _chunks.Count; i++)
        {
            output.Write(_chunks[i], 0, (int)Math.Min(ChunkBytes, _length - ((long)i * ChunkBytes)));
            _chunks[i] = [];
        }
    }
}
