// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Buffers.Binary;

namespace Swarm.Rpc.Links;

/// <summary>Handles framing and flow control for both directions of a call. Use only from the link's mailbox.</summary>
/// <remarks>The receiver grants credit only once all messages have been read, so it buffers at most one window plus one message.</remarks>
/// <param name="number">The call number.</param>
/// <param name="inbox">Receives the messages.</param>
/// <param name="maxMessageSize">The maximum size of a received message, in bytes.</param>
internal sealed class LinkStream(LinkEnd link, uint number, Inbox inbox, int maxMessageSize)
{
    public const int Window = 256 * 1024;

    private const int MaxPartSize = 16 * 1024;
    private const int MinCredit = Window / 4;

    // Per-frame overhead charged to the window, since even empty messages use memory.
    private const int FrameCost = 64;

    private readonly Queue<Outgoing> _outgoing = new();
    private ArrayBufferWriter<byte>? _parts;
    private Func<Exception>? _writeError;
    private int _sendWindow = Window;
    private int _headOffset;
    private int _owedCredit;
    private int _unread;

    public uint Number => number;

    public bool IsScheduled { get; set; }

    public bool CanSend => _outgoing.TryPeek(out Outgoing next) && (next.Type != FrameType.Message || _sendWindow > 0);

    /// <summary>Gets whether any frame has been sent for this call.</summary>
    public bool HasSent { get; private set; }

    /// <summary>Queues a frame behind this call's earlier frames.</summary>
    /// <param name="payload">The payload. Messages can be any size.</param>
    /// <param name="sent">Completed when the entire payload has been written to the link.</param>
    public void Add(FrameType type, byte[] payload, TaskCompletionSource? sent = null)
    {
        if (_writeError is not null && type == FrameType.Message)
        {
            sent?.TrySetException(_writeError());
            return;
        }

        _outgoing.Enqueue(new Outgoing(type, payload, sent));
        link.Schedule(this);
    }

    /// <summary>Removes and returns all queued frames.</summary>
    public Outgoing[] TakeAll()
    {
        Outgoing[] all = [.. _outgoing];
        _outgoing.Clear();
        _headOffset = 0;
        return all;
    }

    /// <summary>Fails all queued frames and any future messages.</summary>
    public void FailWrites(Func<Exception> error)
    {
        _writeError ??= error;
        foreach (Outgoing unsent in TakeAll())
        {
            unsent.Fail(error());
        }
    }

    public void WriteNext(IBufferWriter<byte> output)
    {
        if (!CanSend)
        {
            return;
        }

        HasSent = true;
        Outgoing next = _outgoing.Peek();
        ReadOnlySpan<byte> rest = next.Payload.AsSpan(_headOffset);
        if (next.Type == FrameType.Message)
        {
            _sendWindow -= Math.Min(rest.Length, MaxPartSize) + FrameCost;
            if (rest.Length > MaxPartSize)
            {
                LinkFrames.Write(output, FrameType.Part, number, rest[..MaxPartSize]);
                _headOffset += MaxPartSize;
                return;
            }
        }

        LinkFrames.Write(output, next.Type, number, rest);
        _outgoing.Dequeue();
        _headOffset = 0;
        next.Sent?.TrySetResult();
        if (next.Type == FrameType.End)
        {
            link.Remove(this);
        }
    }

    /// <summary>Processes a message, fragment or credit frame.</summary>
    /// <exception cref="InvalidDataException">The peer exceeded a limit.</exception>
    public void Receive(FrameType type, ReadOnlySpan<byte> payload)
    {
        if (type == FrameType.Credit)
        {
            ReceiveCredit(payload);
            return;
        }

        if (_owedCredit >= Window || payload.Length + (_parts?.WrittenCount ?? 0) > maxMessageSize)
        {
            throw new InvalidDataException($"a message exceeds the call's flow control window or the limit of {maxMessageSize} bytes");
        }

        // Acts as a memory barrier: either OnTaken sees the owed credit, or GiveCredit sees that the message was consumed.
        Interlocked.Add(ref _owedCredit, payload.Length + FrameCost);
        if (type == FrameType.Part || _parts is not null)
        {
            _parts ??= new ArrayBufferWriter<byte>();
            _parts.Write(payload);
            payload = _parts.WrittenSpan;
        }

        if (type == FrameType.Message)
        {
            _parts = null;
            Interlocked.Increment(ref _unread);
            inbox.Put(Packet.Of(payload.ToArray()));
        }

        GiveCredit();
    }

    /// <summary>Signals that the reader has consumed a message. Thread-safe.</summary>
    public void OnTaken()
    {
        if (Interlocked.Decrement(ref _unread) == 0 && Volatile.Read(ref _owedCredit) >= MinCredit)
        {
            link.Mailbox.Post(GiveCredit);
        }
    }

    private void GiveCredit()
    {
        if (_owedCredit >= MinCredit && Volatile.Read(ref _unread) == 0)
        {
            Span<byte> credit = stackalloc byte[sizeof(int)];
            BinaryPrimitives.WriteInt32BigEndian(credit, Interlocked.Exchange(ref _owedCredit, 0));
            link.Send(FrameType.Credit, number, credit);
        }
    }

    private void ReceiveCredit(ReadOnlySpan<byte> payload)
    {
        if (!BinaryPrimitives.TryReadUInt32BigEndian(payload, out uint credit) || credit > Window - _sendWindow)
        {
            throw new InvalidDataException("a call's flow control credit exceeds the bytes sent");
        }

        _sendWindow += (int)credit;
        link.Schedule(this);
    }

    internal readonly record struct Outgoing(FrameType Type, byte[] Payload, TaskCompletionSource? Sent)
    {
        public void Fail(Exception error)
        {
            // Single-request calls never await their write, so read the exception to mark it as observed.
            Sent?.TrySetException(error);
            _ = Sent?.Task.Exception;
        }
    }
}
