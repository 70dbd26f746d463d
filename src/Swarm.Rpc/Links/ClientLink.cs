// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Rpc.Links;

/// <summary>The client end of a link. Calls are queued until the server's greeting arrives. Use only from the link's mailbox.</summary>
/// <param name="mailbox">The mailbox that runs the link.</param>
/// <param name="getHttp2">Gets the fallback invoker for queued calls if the server rejects the link.</param>
internal sealed class ClientLink(Mailbox mailbox, Func<CallInvoker> getHttp2) : LinkEnd(mailbox)
{
    /// <summary>The number of concurrent calls that every server is guaranteed to allow.</summary>
    public const int GuaranteedMaxCalls = 32;

    private readonly Dictionary<uint, LinkClientCall> _calls = [];
    private SwarmException? _closedBy;
    private uint _lastNumber;
    private int _reservedCalls;
    private volatile int _maxCalls = GuaranteedMaxCalls;
    private volatile bool _isOpen;
    private volatile bool _isRetired;
    private volatile bool _isRejected;

    /// <summary>Gets whether new calls must use a different link. Thread-safe.</summary>
    public bool IsRetired => _isRetired || IsClosed;

    /// <summary>Gets whether the server rejected the link, requiring a fallback to HTTP/2. Thread-safe.</summary>
    public bool IsRejected => _isRejected;

    /// <summary>Gets whether the link has reached its concurrent call limit. Thread-safe.</summary>
    public bool IsFull => Volatile.Read(ref _reservedCalls) >= _maxCalls;

    /// <summary>Gets whether any calls are in flight. Thread-safe.</summary>
    public bool HasCalls => Volatile.Read(ref _reservedCalls) > 0;

    /// <summary>Gets whether the server has accepted the link. Thread-safe.</summary>
    public bool IsAccepted => _isOpen;

    protected override bool IsOpen => _isOpen;

    /// <summary>Starts a call. Thread-safe.</summary>
    public ClientCall Begin(IMethod method, CallOptions options)
    {
        Interlocked.Increment(ref _reservedCalls);
        return new LinkClientCall(this, Interlocked.Increment(ref _lastNumber), method, options);
    }

    public void Add(LinkClientCall call)
    {
        _calls.Add(call.Stream.Number, call);
        Streams.Add(call.Stream.Number, call.Stream);
        if (_isRejected)
        {
            call.Redirect(getHttp2);
        }
        else if (_closedBy is { } reason)
        {
            call.Fail(NotConnectedException.Mark(reason));
        }
    }

    public override void Remove(LinkStream stream)
    {
        if (_calls.Remove(stream.Number))
        {
            Interlocked.Decrement(ref _reservedCalls);
        }

        base.Remove(stream);
    }

    /// <summary>Closes the link once its in-flight calls complete.</summary>
    public void Retire()
    {
        _isRetired = true;
        CloseWhenIdle();
    }

    /// <summary>Marks the link as rejected and redirects all calls to HTTP/2.</summary>
    public void Reject()
    {
        if (!IsClosed)
        {
            _isRejected = true;
            Close(new SwarmException(SwarmErrorCode.Unavailable, "the server does not accept a link from this node"));
        }
    }

    /// <summary>Aborts the link and all its calls, including those redirected to HTTP/2.</summary>
    public void Abort(SwarmException reason)
    {
        Close(reason);
        _calls.Values.ToList().ForEach(call => call.Fail(reason));
    }

    protected override bool IsIdle() => !HasCalls;

    protected override void OnFrame(FrameType type, uint call, ReadOnlySpan<byte> payload)
    {
        switch (type)
        {
            case FrameType.Greeting when !_isOpen:
                OnGreeting(LinkHandshake.Parser.ParseFrom(payload));
                break;
            case FrameType.GoAway:
                Retire();
                break;
            case FrameType.Headers:
                _calls.GetValueOrDefault(call)?.OnHeaders(LinkFrames.ToMetadata(LinkCallStatus.Parser.ParseFrom(payload).Headers));
                break;
            case FrameType.End:
                _calls.GetValueOrDefault(call)?.OnEnd(LinkCallStatus.Parser.ParseFrom(payload));
                break;
            default:
                throw new InvalidDataException($"unexpected frame of type {type} from the server");
        }
    }

    protected override void OnClosed(SwarmException reason)
    {
        _closedBy = reason;
        foreach (LinkClientCall call in _calls.Values.ToList())
        {
            if (_isRejected)
            {
                call.Redirect(getHttp2);
            }
            else
            {
                call.Fail(call.Stream.HasSent ? reason : NotConnectedException.Mark(reason));
            }
        }
    }

    private void OnGreeting(LinkHandshake greeting)
    {
        if (greeting.MaxCalls == 0)
        {
            Reject();
            return;
        }

        _maxCalls = int.CreateSaturating(greeting.MaxCalls);
        _isOpen = true;
        PostFlush();
    }
}
