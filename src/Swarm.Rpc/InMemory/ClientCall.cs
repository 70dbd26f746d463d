// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.InMemory;

/// <summary>The client side of a call: its streams, its status and its deadline. Thread-safe.</summary>
internal sealed class ClientCall : IDisposable
{
    private readonly Lock _gate = new();
    private readonly InMemoryLink _link;
    private readonly TaskCompletionSource<Metadata> _headers = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenRegistration _cancellation;
    private readonly ITimer? _deadline;
    private ServerCall? _server;
    private Status? _status;
    private Metadata _trailers = [];
    private bool _halfClosed;

    public ClientCall(InMemoryLink link, Mailbox mailbox, InMemoryNetworkOptions options, string method, CallOptions call)
    {
        _link = link;
        Inbox = new Inbox(mailbox, () => link.SendToServer(0, () => _server?.SendWindow.Release()));
        SendWindow = new SendWindow(options.WindowMessages);
        Metadata headers = call.Headers ?? [];
        DateTime deadline = call.Deadline ?? DateTime.MaxValue;

        // The request contains the remaining time, as grpc-timeout does, because the server's clock can differ.
        TimeSpan? left = deadline == DateTime.MaxValue ? null : deadline.ToUniversalTime() - mailbox.Time.GetUtcNow().UtcDateTime;
        link.Add(this);
        if (_status is null)
        {
            link.SendToServer(0, () => _server = ServerCall.Begin(link, options, this, method, headers, left));
        }

        if (left is { } wait)
        {
            _deadline = mailbox.Time.CreateTimer(
                _ => mailbox.Post(() => Stop(StatusCode.DeadlineExceeded, "the deadline of the call passed")),
                null,
                wait > TimeSpan.Zero ? wait : TimeSpan.Zero,
                Timeout.InfiniteTimeSpan
            );
        }

        _cancellation = call.CancellationToken.Register(() => Stop(StatusCode.Cancelled, "the call was cancelled"));
        if (_status is not null)
        {
            Release();
        }
    }

    public Inbox Inbox { get; }

    public SendWindow SendWindow { get; }

    public Task<Metadata> Headers => _headers.Task;

    public Status Status => _status ?? throw new InvalidOperationException("the call has not ended yet");

    public Metadata Trailers => _status is null ? throw new InvalidOperationException("the call has not ended yet") : _trailers;

    /// <summary>Sends a message. Waits until the window has space.</summary>
    public async Task WriteAsync(Packet message)
    {
        if (_halfClosed)
        {
            throw new InvalidOperationException("the stream is completed, so you cannot write to it");
        }

        await SendWindow.AcquireAsync();
        _link.SendToServer(message.Size, () => _server?.Inbox.Put(message));
    }

    public void Complete()
    {
        _halfClosed = true;
        _link.SendToServer(0, () => _server?.Inbox.End(static () => null, discard: false));
    }

    /// <summary>Processes the headers that the server sent.</summary>
    public void OnHeaders(Metadata headers) => _headers.TrySetResult(headers);

    /// <summary>Processes the status that the server sent at the end of the call.</summary>
    public void OnEnd(Status status, Metadata trailers) => End(status, trailers, discard: false);

    /// <summary>Ends the call because the connection could not be opened or was interrupted.</summary>
    public void Fail(SwarmException reason) =>
        End(new Status(RpcErrors.ToStatusCode(reason.Code), reason.Message, reason), [], discard: true);

    /// <summary>Creates the exception for the caller from the final status.</summary>
    public RpcException Error() => new(Status, _trailers);

    public void Dispose() => Stop(StatusCode.Cancelled, "the caller disposed the call");

    private void Stop(StatusCode code, string text)
    {
        if (End(new Status(code, text), [], discard: true))
        {
            _link.SendToServer(0, () => _server?.Abort());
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
        _link.Remove(this);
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
        SendWindow.End(Error);
        return true;
    }

    private void Release()
    {
        _deadline?.Dispose();
        _cancellation.Unregister();
    }
}
