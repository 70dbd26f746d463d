// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.Links;

/// <summary>The server end of a link. Method interceptors authorize each call and message. Use only from the link's mailbox.</summary>
/// <param name="mailbox">The mailbox that runs the link and its services.</param>
/// <param name="methods">The server's methods. Only those in <c>CriticalMethods</c> are served.</param>
/// <param name="peer">The remote node's identity.</param>
/// <param name="maxCalls">The maximum number of concurrent calls, or 0 to reject the link.</param>
/// <param name="onClosed">Called once, when the link closes.</param>
internal sealed class ServerLink(Mailbox mailbox, MethodTable methods, PeerIdentity peer, int maxCalls, Action onClosed) : LinkEnd(mailbox)
{
    private const int MaxDetailLength = 8 * 1024;

    private readonly Dictionary<uint, Call> _calls = [];

    // Use the role in the certificate, because this server may not know yet that its new leader was promoted.
    private readonly int _maxRequestSize =
        peer.Subject?.OrganizationalUnit == SwarmRoleNames.Manager ? SwarmDefaults.MaxMessageSize : LinkFrames.MaxWorkerRequestSize;
    private bool _isGoingAway;
    private bool _isStopping;

    public IReadOnlyList<string> CriticalFeatureMethods { get; init; } = [];

    public void Greet()
    {
        Send(FrameType.Greeting, 0, new LinkHandshake { MaxCalls = (uint)maxCalls }.ToByteArray());
        if (maxCalls == 0)
        {
            CloseWhenIdle();
        }
    }

    /// <summary>Rejects new calls and closes the link once in-flight calls complete.</summary>
    public void GoAway()
    {
        if (!_isGoingAway)
        {
            _isGoingAway = true;
            Send(FrameType.GoAway, 0, []);
        }

        CloseWhenIdle();
    }

    /// <summary>
    /// Closes the link once all calls that have a deadline complete. The others are open-ended streams and are not awaited.
    /// </summary>
    public void Stop()
    {
        _isStopping = true;
        GoAway();
    }

    public override void Remove(LinkStream stream)
    {
        _calls.Remove(stream.Number);
        base.Remove(stream);
    }

    protected override bool IsIdle() => _calls.Values.All(call => _isStopping && !call.HasDeadline);

    protected override void OnFrame(FrameType type, uint call, ReadOnlySpan<byte> payload)
    {
        switch (type)
        {
            case FrameType.Start when !_calls.ContainsKey(call) && payload.Length <= LinkFrames.MaxStartSize:
                Start(call, LinkCallStart.Parser.ParseFrom(payload));
                break;
            case FrameType.Complete:
                _calls.GetValueOrDefault(call)?.Inbox.End(static () => null, discard: false);
                break;
            case FrameType.Cancel:
                _calls.GetValueOrDefault(call)?.Cancel();
                break;
            default:
                throw new InvalidDataException($"unexpected frame of type {type} from the client");
        }
    }

    protected override void OnClosed(SwarmException reason)
    {
        foreach (Call call in _calls.Values.ToList())
        {
            call.Cancel();
        }

        onClosed();
    }

    private void Start(uint number, LinkCallStart start)
    {
        // Allow more calls than advertised, because a canceled call still counts here until its handler returns.
        if (_isGoingAway || _calls.Count >= 2 * maxCalls)
        {
            var rejection = new LinkCallStatus
            {
                Code = (int)StatusCode.Unavailable,
                Detail = "the connection is not accepting new calls. Try again",
                IsRejected = true,
            };
            Send(FrameType.End, number, rejection.ToByteArray());
            return;
        }

        Metadata headers = LinkFrames.ToMetadata(start.Headers);
        TimeSpan? timeout = start.TimeoutMs == 0 ? null : TimeSpan.FromMilliseconds(Math.Min(start.TimeoutMs, int.MaxValue));
        var call = new Call(this, number) { HasDeadline = timeout is not null };
        _calls.Add(number, call);
        Streams.Add(number, call.Stream);
        bool isCritical = CriticalMethods.Contains(start.Method, CriticalFeatureMethods);
        call.Begin(Mailbox, isCritical ? methods : null, start.Method, headers, timeout, peer);
    }

    // Services write from other mailboxes, so writes are posted to the link's mailbox.
    private sealed class Call : ServerCall
    {
        private readonly ServerLink _link;
        private bool _isCanceled;
        private bool _hasEnded;

        public Call(ServerLink link, uint number)
            : base(readsInPlace: true)
        {
            _link = link;
            Stream = new LinkStream(link, number, Inbox, link._maxRequestSize);
        }

        public LinkStream Stream { get; }

        public bool HasDeadline { get; init; }

        public void Cancel()
        {
            _isCanceled = true;
            Abort();
            if (_hasEnded)
            {
                Drop();
            }
        }

        protected override void SendHeaders(Metadata headers)
        {
            // Empty headers are implied by the first message.
            if (headers.Count > 0)
            {
                byte[] payload = new LinkCallStatus { Headers = { LinkFrames.ToHeaders(headers) } }.ToByteArray();
                _link.Mailbox.Post(() => Stream.Add(FrameType.Headers, payload));
            }
        }

        protected override Task SendAsync(Packet message)
        {
            var sent = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _link.Mailbox.Post(() => Stream.Add(FrameType.Message, message.Bytes, sent));
            return sent.Task;
        }

        protected override void SendEnd(Status status, Metadata trailers)
        {
            var end = new LinkCallStatus
            {
                Code = (int)status.StatusCode,
                Detail = status.Detail[..Math.Min(status.Detail.Length, MaxDetailLength)],
                Headers = { LinkFrames.ToHeaders(trailers) },
            };
            _link.Mailbox.Post(() =>
            {
                _hasEnded = true;
                if (_isCanceled)
                {
                    Drop();
                }
                else
                {
                    Stream.Add(FrameType.End, end.ToByteArray());
                }
            });
        }

        protected override void FailWrites(Func<Exception> error) => Stream.FailWrites(error);

        protected override void OnTaken() => Stream.OnTaken();

        private void Drop()
        {
            Stream.FailWrites(static () => new OperationCanceledException("the caller canceled the call"));
            _link.Remove(Stream);
        }
    }
}
