// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using Google.Protobuf;
using Swarm.Core;

namespace Swarm.Rpc.Links;

/// <summary>The encrypted connection underlying a <see cref="LinkEnd"/>. All methods are non-blocking.</summary>
internal interface ILinkWire
{
    /// <summary>
    /// Gets the number of buffered bytes not yet accepted by the kernel. <see cref="LinkEnd.Flush"/> is called when it reaches 0.
    /// </summary>
    int Unsent { get; }

    void Write(ReadOnlySpan<byte> bytes);

    void Close();
}

/// <summary>
/// One end of a link, a connection that multiplexes calls as frames. Use only from the link's mailbox. See README.md for the design.
/// </summary>
internal abstract class LinkEnd(Mailbox mailbox)
{
    private const int MaxBytesPerFlush = 256 * 1024;

    // Messages are subject to backpressure, so only a peer that sends requests without ever reading can hit this limit.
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

    /// <summary>Gets whether the link is closed. Thread-safe.</summary>
    public bool IsClosed => _isClosed;

    protected Dictionary<uint, LinkStream> Streams { get; } = [];

    /// <summary>Gets whether the link is ready to send call frames.</summary>
    protected virtual bool IsOpen => true;

    public void Attach(ILinkWire wire)
    {
        _wire = wire;
        if (_isClosed)
        {
            wire.Close();
        }
    }

    /// <summary>Processes bytes received from the peer, closing the link if they are invalid.</summary>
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
                // The call may have completed locally while its frames were in flight.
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
            Close(new SwarmException(SwarmErrorCode.Unavailable, $"the remote node sent invalid data: {e.Message}", e));
        }

        Keep(_isClosed ? [] : bytes, 0);
    }

    /// <summary>Sends a frame ahead of any queued messages.</summary>
    public void Send(FrameType type, uint call, ReadOnlySpan<byte> payload)
    {
        if (!_isClosed)
        {
            LinkFrames.Write(_output, type, call, payload);
            PostFlush();
        }
    }

    /// <summary>Schedules a stream to send its next frame.</summary>
    public void Schedule(LinkStream stream)
    {
        if (!stream.IsScheduled && stream.CanSend)
        {
            stream.IsScheduled = true;
            _senders.Enqueue(stream);
            PostFlush();
        }
    }

    /// <summary>Writes queued frames round-robin across calls, so that a large message does not delay a heartbeat.</summary>
    public void Flush()
    {
        _isFlushPosted = false;
        if (_isClosed || _wire is null)
        {
            return;
        }

        while (IsOpen && _wire.Unsent == 0 && _output.WrittenCount < MaxBytesPerFlush && _senders.TryDequeue(out LinkStream? stream))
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
            Close(new SwarmException(SwarmErrorCode.Unavailable, "the remote node has stopped reading"));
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

    /// <exception cref="InvalidDataException">The peer is not allowed to send this frame.</exception>
    protected abstract void OnFrame(FrameType type, uint call, ReadOnlySpan<byte> payload);

    /// <summary>Cleans up outstanding calls when the link closes.</summary>
    protected abstract void OnClosed(SwarmException reason);

    // Deferring the flush batches the frames from all queued mailbox work into one socket write.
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
