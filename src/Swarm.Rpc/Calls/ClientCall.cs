// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>The client side of an in-memory or link call, tracking its streams, status and deadline. Thread-safe.</summary>
internal abstract class ClientCall : IDisposable
{
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource<Metadata> _headers = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private CancellationTokenRegistration _cancellation;
    private ITimer? _deadline;
    private Status? _status;
    private Metadata _trailers = [];
    private bool _halfClosed;

    /// <param name="readsInPlace">See <see cref="Rpc.Inbox"/>.</param>
    protected ClientCall(bool readsInPlace) => Inbox = new Inbox(readsInPlace, OnTaken);

    public Inbox Inbox { get; }

    public bool HasEnded => _status is not null;

    public Task<Metadata> Headers => _headers.Task;

    public Status Status => _status ?? throw new InvalidOperationException("the call has not completed yet");

    public Metadata Trailers => _status is null ? throw new InvalidOperationException("the call has not completed yet") : _trailers;

    /// <summary>Sends a message, waiting for space in the flow-control window.</summary>
    public Task WriteAsync(Packet message) =>
        _halfClosed ? Task.FromException(new InvalidOperationException("cannot write to a completed stream")) : SendAsync(message);

    public void Complete()
    {
        _halfClosed = true;
        SendCompletion();
    }

    /// <summary>Handles the response headers.</summary>
    public void OnHeaders(Metadata headers) => _headers.TrySetResult(headers);

    /// <summary>Handles the server's final status.</summary>
    public void OnEnd(Status status, Metadata trailers) => End(status, trailers, discard: false);

    /// <summary>Fails the call because the connection could not be established or was lost.</summary>
    public void Fail(SwarmException reason) =>
        End(new Status(RpcErrors.ToStatusCode(reason.Code), reason.Message, reason), [], discard: true);

    /// <summary>Creates the exception for the caller from the final status.</summary>
    public RpcException Error() => new(Status, _trailers);

    public void Dispose() => Stop(StatusCode.Cancelled, "the caller disposed the call");

    /// <summary>
    /// Gets the time remaining until the deadline. As with grpc-timeout, requests carry a relative time to tolerate clock skew.
    /// </summary>
    protected static TimeSpan? GetTimeout(CallOptions call, TimeProvider time) =>
        call.Deadline is { } deadline && deadline != DateTime.MaxValue ? deadline.ToUniversalTime() - time.GetUtcNow().UtcDateTime : null;

    /// <summary>Arranges to abort the call when its deadline expires or its token is canceled.</summary>
    protected void Watch(Mailbox mailbox, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        if (timeout is { } wait)
        {
            _deadline = mailbox.Time.CreateTimer(
                _ => mailbox.Post(() => Stop(StatusCode.DeadlineExceeded, "the call's deadline was exceeded")),
                null,
                wait > TimeSpan.Zero ? wait : TimeSpan.Zero,
                Timeout.InfiniteTimeSpan
            );
        }

        _cancellation = cancellationToken.Register(() => Stop(StatusCode.Cancelled, "the call was canceled"));
        lock (_gate)
        {
            if (_status is not null)
            {
                Release();
            }
        }
    }

    protected abstract Task SendAsync(Packet message);

    protected abstract void SendCompletion();

    protected abstract void SendCancellation();

    /// <summary>Called after the caller has read a message.</summary>
    protected abstract void OnTaken();

    /// <summary>Called once, when the call completes. Implementations must fail any pending write with <see cref="Error"/>.</summary>
    protected abstract void OnEnded();

    private void Stop(StatusCode code, string text)
    {
        if (End(new Status(code, text), [], discard: true))
        {
            SendCancellation();
        }
    }

    private bool End(Status status, Metadata trailers, bool discard)
    {
        lock (_gate)
        {
            if (_status is not null)
            {
                return false;
            }

            _trailers = trailers;
            _status = status;
        }

        Release();
        OnEnded();
        if (status.StatusCode == StatusCode.OK)
        {
            _headers.TrySetResult([]);
        }
        else
        {
            // The caller may never read the headers. Reading the exception here marks it as observed.
            _headers.TrySetException(Error());
            _ = _headers.Task.Exception;
        }

        Inbox.End(() => status.StatusCode == StatusCode.OK ? null : Error(), discard);
        return true;
    }

    private void Release()
    {
        _deadline?.Dispose();
        _cancellation.Unregister();
    }
}
