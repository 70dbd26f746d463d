// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.InMemory;

/// <summary>The server side of a call. All code runs in the server's mailbox.</summary>
#pragma warning disable CA1001 // The token source has no timer. Services can use its token after the call has ended.
internal sealed class ServerCall
#pragma warning restore CA1001
{
    private readonly InMemoryLink _link;
    private readonly ClientCall _client;
    private readonly CancellationTokenSource _cancellation = new();
    private ITimer? _deadline;
    private bool _headersSent;
    private bool _ended;

    private ServerCall(InMemoryLink link, InMemoryNetworkOptions options, ClientCall client)
    {
        _link = link;
        _client = client;
        Inbox = new Inbox(link.Server.Mailbox, () => link.SendToClient(0, client.SendWindow.Release));
        SendWindow = new SendWindow(options.WindowMessages);
    }

    public Inbox Inbox { get; }

    public SendWindow SendWindow { get; }

    public CancellationToken Cancelled => _cancellation.Token;

    /// <summary>Starts the service method for a call that arrived.</summary>
    public static ServerCall Begin(
        InMemoryLink link,
        InMemoryNetworkOptions options,
        ClientCall client,
        string method,
        Metadata headers,
        TimeSpan? timeout
    )
    {
        var call = new ServerCall(link, options, client);
        link.Add(call);
        Mailbox mailbox = link.Server.Mailbox;
        DateTime deadline = DateTime.MaxValue;
        if (timeout is { } left)
        {
            deadline = mailbox.Time.GetUtcNow().UtcDateTime + left;
            call._deadline = mailbox.Time.CreateTimer(
                _ => mailbox.Post(call.Abort),
                null,
                left > TimeSpan.Zero ? left : TimeSpan.Zero,
                Timeout.InfiniteTimeSpan
            );
        }

        var context = new ServerContext(call, method, headers, deadline, link.Peer!);
        if (link.Listener?.Methods.Find(method) is { } handler)
        {
            // Post the first steps of the service separately, so that they do not delay the next transmissions on the connection.
            mailbox.Post(() => call.RunAsync(handler, context));
        }
        else
        {
            call.Finish(new Status(StatusCode.Unimplemented, $"the server does not serve {method}"), []);
        }

        return call;
    }

    /// <summary>Notifies the service that the caller disconnected or cancelled. The cancellation token of the call is cancelled.</summary>
    public void Abort()
    {
        if (_ended)
        {
            return;
        }

        Inbox.End(() => new OperationCanceledException("the caller cancelled the call"), discard: true);
        SendWindow.End(() => new OperationCanceledException("the caller cancelled the call"));
        _cancellation.Cancel();
    }

    public void SendHeaders(Metadata headers)
    {
        if (_headersSent)
        {
            throw new InvalidOperationException("the headers were already sent");
        }

        _headersSent = true;
        _link.SendToClient(0, () => _client.OnHeaders(headers));
    }

    public async Task WriteAsync(Packet message)
    {
        if (!_headersSent)
        {
            SendHeaders([]);
        }

        await SendWindow.AcquireAsync();
        _link.SendToClient(message.Size, () => _client.Inbox.Put(message));
    }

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

            // Do not send the cause to the client. A real connection does not send it either.
            Finish(new Status(e.StatusCode, e.Status.Detail), trailers);
        }
        catch (Exception)
        {
            // Interceptors convert all errors, so this exception is a defect in an interceptor.
            Finish(new Status(StatusCode.Unknown, "the server failed"), []);
        }
    }

    private void Finish(Status status, Metadata trailers)
    {
        _ended = true;
        _deadline?.Dispose();
        _link.Remove(this);
        _link.SendToClient(0, () => _client.OnEnd(status, trailers));
    }
}

/// <summary>The context that a service receives with a call.</summary>
internal sealed class ServerContext(ServerCall call, string method, Metadata headers, DateTime deadline, PeerIdentity peer)
    : ServerCallContext
{
    private readonly Metadata _trailers = [];
    private readonly Dictionary<object, object> _userState = [];
    private Status _status = Status.DefaultSuccess;

    public PeerIdentity PeerIdentity => peer;

    protected override string MethodCore => method;

    protected override string HostCore => "";

    protected override string PeerCore => peer.IsLocal ? "local" : $"memory:{peer.RemoteAddress}";

    protected override DateTime DeadlineCore => deadline;

    protected override Metadata RequestHeadersCore => headers;

    protected override CancellationToken CancellationTokenCore => call.Cancelled;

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
        call.SendHeaders(responseHeaders);
        return Task.CompletedTask;
    }

    protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
        throw new NotSupportedException("in-memory calls do not support propagation tokens. Pass the deadline as a call option.");
}
