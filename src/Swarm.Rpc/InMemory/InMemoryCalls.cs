// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.InMemory;

/// <summary>The client side of a call on an <see cref="InMemoryLink"/>. Thread-safe.</summary>
internal sealed class InMemoryClientCall : ClientCall
{
    private readonly InMemoryLink _link;
    private InMemoryServerCall? _server;

    public InMemoryClientCall(InMemoryLink link, InMemoryNetworkOptions options, string method, CallOptions call)
        : base(readsInPlace: !link.Client.Mailbox.UsesThreadPool)
    {
        _link = link;
        SendWindow = new SendWindow(options.WindowMessages);
        Metadata headers = call.Headers ?? [];
        TimeSpan? timeout = GetTimeout(call, link.Client.Mailbox.Time);
        IsTaskStream = method.StartsWith("/swarm.ext.v1.TaskStreams/", StringComparison.Ordinal);
        link.Add(this);
        if (!HasEnded)
        {
            link.SendToServer(0, () =>
            {
                _server = new InMemoryServerCall(link, options, this);
                link.Add(_server);
                Mailbox mailbox = link.Listener?.GetMailbox(method) ?? link.Server.Mailbox;
                _server.Begin(mailbox, link.Listener?.Methods, method, headers, timeout, link.Peer!);
            });
        }

        Watch(link.Client.Mailbox, timeout, call.CancellationToken);
    }

    public SendWindow SendWindow { get; }

    /// <summary>
    /// Gets whether the call is exempt from the connection's call limit. Task streams have limits of their own, and with HTTP/2 they would
    /// spill over to more connections instead of crowding out other calls.
    /// </summary>
    public bool IsTaskStream { get; }

    protected override async Task SendAsync(Packet message)
    {
        await SendWindow.AcquireAsync();
        _link.SendToServer(message.Size, () => _server?.Inbox.Put(message));
    }

    protected override void SendCompletion() => _link.SendToServer(0, () => _server?.Inbox.End(static () => null, discard: false));

    protected override void SendCancellation() => _link.SendToServer(0, () => _server?.Abort());

    protected override void OnTaken() => _link.SendToServer(0, () => _server?.SendWindow.Release());

    protected override void OnEnded()
    {
        _link.Remove(this);
        SendWindow.End(Error);
    }
}

/// <summary>The server side of a call on an <see cref="InMemoryLink"/>.</summary>
internal sealed class InMemoryServerCall(InMemoryLink link, InMemoryNetworkOptions options, InMemoryClientCall client)
    : ServerCall(readsInPlace: !link.Server.Mailbox.UsesThreadPool)
{
    public SendWindow SendWindow { get; } = new(options.WindowMessages);

    protected override void SendHeaders(Metadata headers) => link.SendToClient(0, () => client.OnHeaders(headers));

    protected override async Task SendAsync(Packet message)
    {
        await SendWindow.AcquireAsync();
        link.SendToClient(message.Size, () => client.Inbox.Put(message));
    }

    protected override void SendEnd(Status status, Metadata trailers)
    {
        link.Remove(this);
        link.SendToClient(0, () => client.OnEnd(status, trailers));
    }

    protected override void FailWrites(Func<Exception> error) => SendWindow.End(error);

    protected override void OnTaken() => link.SendToClient(0, client.SendWindow.Release);
}
