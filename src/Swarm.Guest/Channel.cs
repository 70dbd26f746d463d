// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Guest;

/// <summary>What an operation yields to let the others run. Operations are iterators, so cancellation runs their finally blocks.</summary>
internal readonly struct Pause;

/// <summary>One operation's frames, with flow control in both directions.</summary>
internal sealed class Channel(Session session, uint id, int window)
{
    private readonly Queue<(FrameKind Kind, byte[] Payload)> _received = new();
    private readonly Stack<byte[]> _spare = new();
    private readonly int _window = window;
    private long _credit = window;
    private int _owedCredit;

    public uint Id => id;

    public IEnumerator<Pause> Steps { get; set; } = null!;

    /// <summary>Gets or sets the payload to send when the operation completes.</summary>
    public Writer? Result { get; set; }

    public bool IsClosed { get; set; }

    public bool CanSend => _credit > 0 && session.HasRoom;

    public void Send(FrameKind kind, ReadOnlyMemory<byte> payload = default)
    {
        _credit -= payload.Length + GuestProtocol.FrameCost;
        session.Send(id, kind, payload);
    }

    public void Receive(Frame frame)
    {
        switch (frame.Kind)
        {
            case FrameKind.Cancel:
                IsClosed = true;
                break;
            case FrameKind.Credit:
                _credit += new Reader(frame.Payload).Number();
                break;
            default:
                bool isFull = frame.Payload.Length == GuestProtocol.MaxDataBytes;
                byte[] payload = isFull && _spare.TryPop(out byte[]? spare) ? spare : new byte[frame.Payload.Length];
                frame.Payload.CopyTo(payload);
                _received.Enqueue((frame.Kind, payload));
                break;
        }
    }

    /// <summary>Takes back a payload. Those that wait in the queue survive collections, so new ones would make the heap grow.</summary>
    public void Reuse(byte[] payload)
    {
        if (payload.Length == GuestProtocol.MaxDataBytes)
        {
            _spare.Push(payload);
        }
    }

    public bool TryTake(out (FrameKind Kind, byte[] Payload) frame)
    {
        if (!_received.TryDequeue(out frame))
        {
            return false;
        }

        EventLoop.OnProgress();
        _owedCredit += frame.Payload.Length + GuestProtocol.FrameCost;
        if (_owedCredit >= _window / 4)
        {
            session.Send(id, FrameKind.Credit, new Writer().Add(_owedCredit).Payload);
            _owedCredit = 0;
        }

        return true;
    }
}
