// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Guest;

/// <summary>Receives a byte stream, which an <see cref="FrameKind.End"/> frame ends.</summary>
internal sealed class ChannelInput(Channel channel)
{
    private byte[] _payload = [];
    private ReadOnlyMemory<byte> _unread;

    public bool HasEnded { get; private set; }

    /// <summary>Gets whether the node has said that another stream follows this one.</summary>
    public bool HasSuccessor { get; private set; }

    /// <summary>Returns the next bytes, or none if the stream has ended or the caller must yield. They are valid until the next call.</summary>
    public ReadOnlyMemory<byte> Take(long maxCount)
    {
        if (_unread.IsEmpty && !HasEnded && !EventLoop.ShouldYield() && channel.TryTake(out (FrameKind Kind, byte[] Payload) frame))
        {
            channel.Reuse(_payload);
            _payload = frame.Payload;
            HasEnded = frame.Kind == FrameKind.End;
            HasSuccessor = HasEnded && new Reader(frame.Payload).Flag();
            _unread = HasEnded ? default : frame.Payload;
        }

        ReadOnlyMemory<byte> taken = _unread[..(int)Math.Min(maxCount, _unread.Length)];
        _unread = _unread[taken.Length..];
        return taken;
    }
}
