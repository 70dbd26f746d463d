// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using Google.Protobuf;
using Swarm.Core;

namespace Swarm.Rpc.Links;

/// <summary>The encrypted connection below a <see cref="LinkEnd"/>. No method blocks.</summary>
internal interface ILinkWire
{
    /// <summary>Gets the number of written bytes that the kernel has not taken yet. <see cref="LinkEnd.Flush"/> is called when it becomes 0.</summary>
    int Unsent { get; }

    void Write(ReadOnlySpan<byte> bytes);

    void Close();
}

/// <summary>One end of a connection that carries calls as frames. README.md has the design. Belongs to its mailbox.</summary>
internal abstract class LinkEnd(Mailbox mailbox)
{
    private const int MaxBytesInFlush = 256 * 1024;

    // Messages wait for the wire. So only a peer that sends requests and never reads can reach this.
    private const int MaxUnsent = 4 * 1024 * 1024;

    private readonly Queue<LinkStream> _senders = new();
    private readonly ArrayBufferWriter<byte> _output = new();
    private byte[] _input = [];
    private int _inputLength;
    private ILinkWire? _wire;
    private bool _isFlushPosted;
    private bool _closesWhenIdle;
    private volatile bool _isClosed;

    public Mailbox Mailbox => mailbox;

    /// <summary>Gets whether the link has ended. Thread-safe.</summary>
    public bool IsClosed => _isClosed;

    protected Dictionary<uint, LinkStream> Streams { get; } = [];

    /// <summary>Gets whether the frames of calls can be sent.</summary>
    protected virtual bool IsOpen => true;

    public void Attach(ILinkWire wire)
    {
        _wire = wire;
        if (_isClosed)
        {
            wire.Close();
        }
    }

    /// <summary>Processes the next bytes from the other side. If they are not valid, the link closes.</summary>
    public void Receive(ReadOnlySpan<byte> bytes)
    {
        if (_inputLength > 0)
        {
            Keep(bytes, _inputLength);
            bytes = _input.AsSpan(0, _inputLength);
        }

        try
        {
            while (!_isClosed && LinkFrames.TryRead(ref bytes, out FrameType type, out uint call, out ReadOnlySpan<byte> payload))
            {
                // A call can end on this side while its frames are on their way.
                if (type is FrameType.Part or FrameType.Message or FrameType.Credit)
                {
                    Streams.GetValueOrDefault(call)?.Receive(type, payload);
                }
                else
                {
                    OnFrame(type, call, payload);
                }
            }
        }
        catch (Exception e) when (e is InvalidDataException or InvalidProtocolBufferException)
        {
            Close(new SwarmException(SwarmErrorCode.Unavailable, $"the other node sent data that is not valid: {e.Message}", e));
        }

        Keep(_isClosed ? [] : bytes, 0);
    }

    /// <summary>Sends a frame before all messages that wait.</summary>
    public void Send(FrameType type, uint call, ReadOnlySpan<byte> payload)
    {
        if (!_isClosed)
        {
            LinkFrames.Write(_output, type, call, payload);
            PostFlush();
        }
    }

    /// <summary>Lets a stream send its next frame when it has its turn.</summary>
    public void Schedule(LinkStream stream)
    {
        if (!stream.IsScheduled && stream.CanSend)
        {
            stream.IsScheduled = true;
            _senders.Enqueue(stream);
            PostFlush();
        }
    }

    /// <summary>Writes the waiting frames. The calls take turns, so a large message does not delay a heartbeat.</summary>
    public void Flush()
    {
        _isFlushPosted = false;
        if (_isClosed || _wire is null)
        {
            return;
        }

        while (IsOpen && _wire.Unsent == 0 && _output.WrittenCount < MaxBytesInFlush && _senders.TryDequeue(out LinkStream? stream))
        {
            stream.IsScheduled = false;
            stream.WriteNext(_output);
            if (stream.CanSend)
            {
                stream.IsScheduled = true;
                _senders.Enqueue(stream);
            }
        }

        if (_output.WrittenCount > 0)
        {
            _wire.Write(_output.WrittenSpan);
            _output.ResetWrittenCount();
        }

        if (_wire.Unsent > MaxUnsent)
        {
            Close(new SwarmException(SwarmErrorCode.Unavailable, "the other node does not read"));
        }
        else if (_closesWhenIdle && _wire.Unsent == 0 && IsIdle())
        {
            Close(new SwarmException(SwarmErrorCode.Aborted, "the connection was closed"));
        }
        else if (IsOpen && _wire.Unsent == 0 && _senders.Count > 0)
        {
            PostFlush();
        }
    }

    public virtual void Remove(LinkStream stream)
    {
        Streams.Remove(stream.Number);
        if (_closesWhenIdle)
        {
            PostFlush();
        }
    }

    public void Close(SwarmException reason)
    {
        if (!_isClosed)
        {
            _isClosed = true;
            _senders.Clear();
            _wire?.Close();
            OnClosed(reason);
        }
    }

    protected void CloseWhenIdle()
    {
        _closesWhenIdle = true;
        PostFlush();
    }

    protected virtual bool IsIdle() => Streams.Count == 0;

    /// <exception cref="InvalidDataException">The other side must not send this frame.</exception>
    protected abstract void OnFrame(FrameType type, uint call, ReadOnlySpan<byte> payload);

    /// <summary>Ends all calls.</summary>
    protected abstract void OnClosed(SwarmException reason);

    // One write to the socket then contains the frames of all work that is in the mailbox.
    protected void PostFlush()
    {
        if (!_isFlushPosted)
        {
            _isFlushPosted = true;
            mailbox.Post(static link => ((LinkEnd)link!).Flush(), this);
        }
    }

    private void Keep(ReadOnlySpan<byte> bytes, int position)
    {
        _inputLength = position + bytes.Length;
        if (_inputLength > _input.Length)
        {
            Array.Resize(ref _input, 2 * _inputLength);
        }

        bytes.CopyTo(_input.AsSpan(position));
    }
}
