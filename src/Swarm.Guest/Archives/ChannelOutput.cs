// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Guest;

/// <summary>Sends a byte stream in full frames. Writing never waits, so check <see cref="IsReady"/> after each bounded amount.</summary>
internal sealed class ChannelOutput(Channel channel, FrameKind kind)
{
    private readonly byte[] _buffer = new byte[GuestProtocol.MaxDataBytes];
    private readonly Queue<byte[]> _unsent = new();
    private int _count;

    /// <summary>Gets the number of bytes written.</summary>
    public long Position { get; private set; }

    /// <summary>Gets the rest of the current frame, which is never empty.</summary>
    public Span<byte> Free => _buffer.AsSpan(_count);

    /// <summary>Gets whether all full frames have been sent, after sending those that the window allows.</summary>
    public bool IsReady
    {
        get
        {
            while (channel.CanSend && _unsent.TryDequeue(out byte[]? frame))
            {
                channel.Send(kind, frame);
            }

            return _unsent.Count == 0 && channel.CanSend;
        }
    }

    public void Advance(int count)
    {
        _count += count;
        Position += count;
        if (_count == _buffer.Length)
        {
            Flush();
        }
    }

    public void Write(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            int count = Math.Min(bytes.Length, Free.Length);
            bytes[..count].CopyTo(Free);
            bytes = bytes[count..];
            Advance(count);
        }
    }

    public void Flush()
    {
        if (_count > 0 && IsReady)
        {
            channel.Send(kind, _buffer.AsMemory(0, _count));
        }
        else if (_count > 0)
        {
            _unsent.Enqueue(_buffer[.._count]);
        }

        _count = 0;
    }
}
