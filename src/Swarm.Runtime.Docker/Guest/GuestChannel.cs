// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Threading.Channels;
using Swarm.Core;
using Swarm.Guest;

namespace Swarm.Runtime.Docker.Guest;

/// <summary>One operation in a guest. One read and one write can be in progress at a time. Disposing it cancels the operation.</summary>
internal sealed class GuestChannel(GuestConnection connection, uint id, int window) : IDisposable
{
    private const int MaxMessageLength = 1000;

    private readonly Channel<(FrameKind Kind, byte[] Payload)> _received = Channel.CreateUnbounded<(FrameKind, byte[])>();
    private readonly Channel<bool> _credited = Channel.CreateBounded<bool>(1);
    private readonly int _window = window;
    private long _credit = window;
    private long _unread;
    private int _owedCredit;
    private Reader? _result;
    private SwarmException? _error;

    public uint Id => id;

    /// <summary>Gets or sets how long the guest may take to send a frame or to accept one. Default: forever.</summary>
    public TimeSpan StallTimeout { get; set; } = Timeout.InfiniteTimeSpan;

    /// <summary>Reads the next frame. Returns null once the operation has succeeded.</summary>
    /// <exception cref="SwarmException">The operation failed, or the connection was lost (Unavailable).</exception>
    public async ValueTask<(FrameKind Kind, byte[] Payload)?> ReadAsync(CancellationToken cancellationToken)
    {
        (FrameKind Kind, byte[] Payload) frame;
        while (!_received.Reader.TryRead(out frame))
        {
            if (!await LimitAsync(_received.Reader.WaitToReadAsync(cancellationToken)))
            {
                return _error is null ? null : throw _error;
            }
        }

        _owedCredit += frame.Payload.Length + GuestProtocol.FrameCost;
        if (_owedCredit >= _window / 4 && _result is null && _error is null)
        {
            Interlocked.Add(ref _unread, -_owedCredit);
            connection.Send(id, FrameKind.Credit, new Writer().Add(_owedCredit).Payload, allowance: _owedCredit);
            _owedCredit = 0;
        }

        return frame;
    }

    public async Task<Reader> ReadResultAsync(CancellationToken cancellationToken) =>
        await ReadAsync(cancellationToken) is { } frame ? throw Unexpected(frame.Kind) : _result!;

    /// <exception cref="SwarmException">The operation is over.</exception>
    public async ValueTask SendAsync(FrameKind kind, ReadOnlyMemory<byte> payload, CancellationToken cancellationToken)
    {
        while (Interlocked.Read(ref _credit) <= 0 && await LimitAsync(_credited.Reader.WaitToReadAsync(cancellationToken)))
        {
            _credited.Reader.TryRead(out _);
        }

        await connection.WaitForRoomAsync(cancellationToken);
        if (_error is not null || _result is not null)
        {
            throw _error ?? new SwarmException(SwarmErrorCode.FailedPrecondition, "the container has ended the operation");
        }

        Interlocked.Add(ref _credit, -(payload.Length + GuestProtocol.FrameCost));
        connection.Send(id, kind, payload, allowance: 0);
    }

    public SwarmException Unexpected(FrameKind kind) => Reject($"it sent an unexpected {kind} frame");

    /// <inheritdoc cref="GuestConnection.Reject"/>
    public SwarmException Reject(string why) => connection.Reject(why);

    /// <summary>Called by the connection, which must never wait for a reader.</summary>
    public void Receive(FrameKind kind, ReadOnlyMemory<byte> payload)
    {
        switch (kind)
        {
            case FrameKind.Credit:
                Interlocked.Add(ref _credit, Math.Clamp(new Reader(payload).Number(), 0, 2 * _window));
                _credited.Writer.TryWrite(true);
                break;
            case FrameKind.Result or FrameKind.Error:
                connection.Remove(this);
                _result = kind == FrameKind.Result ? new Reader(payload.ToArray()) : null;
                Finish(kind == FrameKind.Error ? ToException(payload.Span) : null);
                break;
            case FrameKind.Data or FrameKind.ErrorData when payload.IsEmpty:
                Unexpected(kind);
                break;
            default:
                if (
                    Interlocked.Add(ref _unread, payload.Length + GuestProtocol.FrameCost)
                    > _window + (2 * GuestConnection.MaxPayloadBytes)
                )
                {
                    Reject("it ignored flow control");
                }

                _received.Writer.TryWrite((kind, payload.ToArray()));
                break;
        }
    }

    public void Finish(SwarmException? error)
    {
        _error ??= _result is null ? error : null;
        _received.Writer.TryComplete();
        _credited.Writer.TryComplete();
    }

    public void Dispose()
    {
        if (connection.Remove(this))
        {
            connection.Send(id, FrameKind.Cancel, default, allowance: 0);
            Finish(new SwarmException(SwarmErrorCode.Aborted, "the operation was canceled"));
        }
    }

    // The guest can't choose a code that callers would retry.
    private static SwarmException ToException(ReadOnlySpan<byte> payload)
    {
        SwarmErrorCode code = (payload.IsEmpty ? default : (GuestError)payload[0]) switch
        {
            GuestError.InvalidArgument => SwarmErrorCode.InvalidArgument,
            GuestError.NotFound => SwarmErrorCode.NotFound,
            GuestError.PermissionDenied => SwarmErrorCode.PermissionDenied,
            GuestError.ResourceExhausted => SwarmErrorCode.ResourceExhausted,
            GuestError.Aborted => SwarmErrorCode.Aborted,
            GuestError.Unimplemented => SwarmErrorCode.Unimplemented,
            _ => SwarmErrorCode.FailedPrecondition,
        };
        string message = Encoding.UTF8.GetString(payload[Math.Min(1, payload.Length)..]);
        return new SwarmException(code, UntrustedText.Sanitize(UntrustedText.Truncate(message, MaxMessageLength)));
    }

    private async ValueTask<bool> LimitAsync(ValueTask<bool> wait)
    {
        try
        {
            return StallTimeout == Timeout.InfiniteTimeSpan ? await wait : await wait.AsTask().WaitAsync(StallTimeout, connection.Time);
        }
        catch (TimeoutException)
        {
            throw new SwarmException(
                SwarmErrorCode.DeadlineExceeded,
                $"the container made no progress for {StallTimeout.TotalSeconds:0} s"
            );
        }
    }
}
