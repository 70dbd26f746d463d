// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Guest;

/// <summary>One of a program's output streams. If the node stops reading, the program blocks once the buffer is full.</summary>
#pragma warning disable CA1001 // Release frees the buffer.
internal sealed class OutputPipe(Descriptor pipe, FrameKind kind, long maxBytes, MainLog? log)
{
    private const int Capacity = 1 << 20;

    // Bytes that were sent but that a crashing node may not have stored: the credit window, one more frame, and the agent's write buffer.
    private const int RetainedBytes = 320 * 1024;

    // A background process can keep the pipe open. What it writes after this time is not the program's output.
    private static readonly TimeSpan ExitGrace = TimeSpan.FromMilliseconds(200);

    private readonly RingBuffer _buffer = new(Capacity);
    private long _sent;
    private TimeSpan? _graceEnd;
    private int? _lastBytes;
    private bool _isReleased;

    public bool IsClosed => pipe.Fd < 0;

    public bool IsComplete => IsClosed || _lastBytes <= 0 || _isReleased;

    public long Unsent => _buffer.End - _sent;

    public void OnProgramExited() => _graceEnd = EventLoop.Now + ExitGrace;

    public unsafe void Step()
    {
        if (!IsComplete && _lastBytes is null && _graceEnd is { } end && EventLoop.IsDue(end))
        {
            const int getUnreadBytes = 0x541B;
            int unread = 0;
            _ = LibC.ioctl(pipe.Fd, getUnreadBytes, &unread);
            _lastBytes = unread;
            EventLoop.OnProgress();
        }

        long wanted = IsComplete ? 0 : maxBytes - _buffer.End;
        int room = wanted > 0 ? Math.Min(_buffer.Room, Session.Buffer.Length) : Session.Buffer.Length;
        int count = IsClosed || room == 0 ? Descriptor.WouldBlock : pipe.Read(Session.Buffer.AsSpan(0, room));
        if (count == 0)
        {
            pipe.Dispose();
        }
        else if (count > 0)
        {
            _buffer.Append(Session.Buffer.AsSpan(0, (int)Math.Clamp(wanted, 0, count)));
            log?.Append(kind, Session.Buffer.AsSpan(0, count));
            _lastBytes = _lastBytes > 0 ? _lastBytes - count : _lastBytes;
        }
    }

    /// <summary>Goes back to the oldest byte in the buffer, and returns its offset.</summary>
    public long Rewind() => _sent = _buffer.Start;

    public void Send(Channel channel)
    {
        Memory<byte> data = Session.Buffer.AsMemory(0, (int)Math.Min(Unsent, Session.Buffer.Length));
        _buffer.CopyTo(_sent, data.Span);
        channel.Send(kind, data);
        _sent += data.Length;
        _buffer.Start = Math.Max(_buffer.Start, _sent - RetainedBytes);
    }

    public void Release()
    {
        _isReleased = true;
        _buffer.Dispose();
        EventLoop.OnProgress();
    }
}
