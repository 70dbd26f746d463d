// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Rpc.Links;

/// <summary>
/// The client side of a link call. Caller-facing members can be used from any thread; the rest are confined to the link's mailbox.
/// </summary>
internal sealed class LinkClientCall : ClientCall
{
    private readonly ClientLink _link;
    private readonly IMethod _method;
    private readonly CallOptions _options;
    private volatile Http2Relay? _relay;

    public LinkClientCall(ClientLink link, uint number, IMethod method, CallOptions options)
        : base(readsInPlace: SynchronizationContext.Current is Mailbox)
    {
        _link = link;
        _method = method;
        _options = options;
        Stream = new LinkStream(link, number, Inbox, RpcClientOptions.MaxReceiveSize);
        TimeSpan? timeout = GetTimeout(options, link.Mailbox.Time);
        byte[] start = new LinkCallStart
        {
            Method = method.FullName,
            TimeoutMs = timeout is { } left ? (uint)Math.Clamp(left.TotalMilliseconds, 1, int.MaxValue) : 0,
            Headers = { LinkFrames.ToHeaders(options.Headers) },
        }.ToByteArray();
        link.Mailbox.Post(() => Start(start));
        Watch(link.Mailbox, timeout, options.CancellationToken);
    }

    public LinkStream Stream { get; }

    public void OnEnd(LinkCallStatus end)
    {
        if (end.IsRejected)
        {
            Fail(NotConnectedException.Mark(new SwarmException(SwarmErrorCode.Unavailable, end.Detail)));
        }
        else
        {
            OnEnd(new Status((StatusCode)end.Code, end.Detail), LinkFrames.ToMetadata(end.Headers));
        }
    }

    /// <summary>Falls back to HTTP/2. No part of the call may have been sent on the link.</summary>
    public void Redirect(Func<CallInvoker> getHttp2)
    {
        if (HasEnded)
        {
            return;
        }

        _relay = new Http2Relay(this);
        foreach (LinkStream.Outgoing frame in Stream.TakeAll())
        {
            _relay.Add(frame);
        }

        _link.Mailbox.Observe(_relay.RunAsync(getHttp2, _method, _options));
    }

    protected override Task SendAsync(Packet message)
    {
        var sent = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _link.Mailbox.Post(() => Add(new LinkStream.Outgoing(FrameType.Message, message.Bytes, sent)));
        return sent.Task;
    }

    protected override void SendCompletion() => _link.Mailbox.Post(() => Add(new LinkStream.Outgoing(FrameType.Complete, [], null)));

    protected override void SendCancellation() =>
        _link.Mailbox.Post(() =>
        {
            if (Stream.HasSent)
            {
                _link.Send(FrameType.Cancel, Stream.Number, []);
            }
        });

    protected override void OnTaken()
    {
        if (_relay is { } relay)
        {
            relay.OnTaken();
        }
        else
        {
            Stream.OnTaken();
            OnHeaders(Metadata.Empty);
        }
    }

    protected override void OnEnded() =>
        _link.Mailbox.Post(() =>
        {
            Stream.FailWrites(Error);
            _relay?.Dispose();
            _link.Remove(Stream);
        });

    private void Start(byte[] start)
    {
        if (start.Length > LinkFrames.MaxStartSize || _options.Headers?.Count > LinkFrames.MaxHeaders)
        {
            Fail(new SwarmException(SwarmErrorCode.ResourceExhausted, "the call exceeds the header count or size limit"));
        }
        else
        {
            Stream.Add(FrameType.Start, start);
        }

        _link.Add(this);
    }

    private void Add(LinkStream.Outgoing frame)
    {
        if (HasEnded)
        {
            frame.Fail(Error());
        }
        else if (_relay is { } relay)
        {
            relay.Add(frame);
        }
        else
        {
            Stream.Add(frame.Type, frame.Payload, frame.Sent);
        }
    }
}
