// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>The server side of an in-memory or link call. The service method runs in a mailbox.</summary>
#pragma warning disable CA1001 // The token source has no timer. Services may use its token after the call completes.
internal abstract class ServerCall
#pragma warning restore CA1001
{
    private readonly CancellationTokenSource _cancellation = new();
    private ITimer? _deadline;
    private bool _headersSent;
    private bool _ended;

    /// <param name="readsInPlace">See <see cref="Rpc.Inbox"/>.</param>
    protected ServerCall(bool readsInPlace) => Inbox = new Inbox(readsInPlace, OnTaken);

    public Inbox Inbox { get; }

    public CancellationToken Canceled => _cancellation.Token;

    /// <summary>Dispatches an incoming call to its service method.</summary>
    public void Begin(Mailbox mailbox, MethodTable? methods, string method, Metadata headers, TimeSpan? timeout, PeerIdentity peer)
    {
        DateTime deadline = DateTime.MaxValue;
        if (timeout is { } left)
        {
            deadline = mailbox.Time.GetUtcNow().UtcDateTime + left;
            _deadline = mailbox.Time.CreateTimer(
                _ => mailbox.Post(Abort),
                null,
                left > TimeSpan.Zero ? left : TimeSpan.Zero,
                Timeout.InfiniteTimeSpan
            );
        }

        var context = new ServerContext(this, method, headers, deadline, peer);
        if (methods?.Find(method) is { } handler)
        {
            // Post the handler so that its synchronous work doesn't delay other traffic on the connection.
            mailbox.Post(() => RunAsync(handler, context));
        }
        else
        {
            Finish(new Status(StatusCode.Unimplemented, $"the server does not implement {method}"), []);
        }
    }

    /// <summary>Cancels the call's token and streams because the caller disconnected or canceled.</summary>
    public void Abort()
    {
        if (_ended)
        {
            return;
        }

        Inbox.End(() => new OperationCanceledException("the caller canceled the call"), discard: true);
        FailWrites(() => new OperationCanceledException("the caller canceled the call"));
        _cancellation.Cancel();
    }

    public void WriteHeaders(Metadata headers)
    {
        if (_headersSent)
        {
            throw new InvalidOperationException("the headers were already sent");
        }

        _headersSent = true;
        SendHeaders(headers);
    }

    public Task WriteAsync(Packet message)
    {
        if (!_headersSent)
        {
            WriteHeaders([]);
        }

        return SendAsync(message);
    }

    protected abstract void SendHeaders(Metadata headers);

    /// <summary>Sends a message, waiting for space in the flow-control window.</summary>
    protected abstract Task SendAsync(Packet message);

    protected abstract void SendEnd(Status status, Metadata trailers);

    /// <summary>Fails all pending and future writes.</summary>
    protected abstract void FailWrites(Func<Exception> error);

    /// <summary>Called after the service has read a message.</summary>
    protected abstract void OnTaken();

    private async Task RunAsync(Func<ServerCall, ServerContext, Task> handler, ServerContext context)
    {
        try
        {
            await handler(this, context);
            Finish(context.Status, context.ResponseTrailers);
        }
        catch (RpcException e)
        {
            Metadata trailers = [];
            foreach (Metadata.Entry entry in context.ResponseTrailers.Concat(e.Trailers))
            {
                trailers.Add(entry);
            }

            // Omit the underlying exception, as a real gRPC connection would.
            Finish(new Status(e.StatusCode, e.Status.Detail), trailers);
        }
        catch (Exception)
        {
            // The interceptors map all errors, so this indicates a bug in one of them.
            Finish(new Status(StatusCode.Unknown, "the server failed"), []);
        }
    }

    private void Finish(Status status, Metadata trailers)
    {
        _ended = true;
        _deadline?.Dispose();
        SendEnd(status, trailers);
    }
}

/// <summary>The server call context for in-memory and link calls.</summary>
internal sealed class ServerContext(ServerCall call, string method, Metadata headers, DateTime deadline, PeerIdentity peer)
    : ServerCallContext
{
    private readonly Metadata _trailers = [];
    private readonly Dictionary<object, object> _userState = [];
    private Status _status = Status.DefaultSuccess;

    public PeerIdentity PeerIdentity => peer;

    protected override string MethodCore => method;

    protected override string HostCore => "";

    protected override string PeerCore => peer.IsLocal ? "local" : peer.RemoteAddress;

    protected override DateTime DeadlineCore => deadline;

    protected override Metadata RequestHeadersCore => headers;

    protected override CancellationToken CancellationTokenCore => call.Canceled;

    protected override Metadata ResponseTrailersCore => _trailers;

    protected override Status StatusCore
    {
        get => _status;
        set => _status = value;
    }

    protected override WriteOptions? WriteOptionsCore { get; set; }

    protected override AuthContext AuthContextCore { get; } = new(null, []);

    protected override IDictionary<object, object> UserStateCore => _userState;

    protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders)
    {
        call.WriteHeaders(responseHeaders);
        return Task.CompletedTask;
    }

    protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
        throw new NotSupportedException("this call does not support propagation tokens. Pass the deadline as a call option.");
}
