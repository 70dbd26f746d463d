// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc.Links;
using Swarm.Rpc.Tls;

namespace Swarm.Rpc.Internal;

/// <summary>
/// Creates connections that send time-critical calls over a link, a transport that bypasses the thread pool. Other calls use gRPC, as do
/// all calls to servers without link support. Thread-safe.
/// </summary>
/// <param name="trust">The trusted servers and this node's credentials.</param>
/// <param name="options">The connection options.</param>
/// <param name="mailboxes">The mailbox factory for links.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LinkConnector(RpcTrust trust, RpcClientOptions options, IMailboxFactory mailboxes) : IRpcConnector
{
    private readonly GrpcConnector _http2 = new(trust, options);

    /// <summary>Gets the full names of the feature methods that also use a link. The default is an empty list.</summary>
    public IReadOnlyList<string> CriticalFeatureMethods { get; init; } = [];

    /// <inheritdoc/>
    public IRpcConnection Connect(string address, string serverName)
    {
        EndPoint endPoint = RpcAddress.Parse(address);
        return endPoint is IPEndPoint or DnsEndPoint
            ? new Connection(trust, options, mailboxes, endPoint, address, serverName, _http2)
            {
                CriticalFeatureMethods = CriticalFeatureMethods,
            }
            : _http2.Connect(address, serverName);
    }

    private sealed record DialedLink(ClientLink Link, LinkDialer Dialer, TlsDialer Tls, IPeerCredentials? Credentials, long Time);

    private sealed class Connection : IRpcConnection
    {
        private static readonly TimeSpan RejectionTime = TimeSpan.FromMinutes(1);

        // Streams can stay open for days, so they soon try a link again, but not for each stream that a new session opens.
        private static readonly TimeSpan StreamRejectionTime = TimeSpan.FromSeconds(5);

        private readonly Lock _gate = new();
        private readonly List<DialedLink> _retired = [];
        private readonly RpcTrust _trust;
        private readonly RpcClientOptions _options;
        private readonly Func<DialedLink> _dial;
        private readonly Func<IRpcConnection> _connectHttp2;
        private IRpcConnection? _http2;
        private DialedLink? _current;
        private int _generation;
        private bool _isDisposed;

        public Connection(
            RpcTrust trust,
            RpcClientOptions options,
            IMailboxFactory mailboxes,
            EndPoint endPoint,
            string address,
            string serverName,
            GrpcConnector http2
        )
        {
            _trust = trust;
            _options = options;
            Invoker = new RoutingCallInvoker(Select);
            _connectHttp2 = () => http2.Connect(address, serverName);
            _dial = () =>
            {
                var link = new ClientLink(mailboxes.CreateDedicated("link"), GetHttp2);
                var tls = new TlsDialer(endPoint, address, serverName, trust, options);
                var dialer = new LinkDialer(link, endPoint, tls, options.ConnectTimeout);
                var dialed = new DialedLink(link, dialer, tls, trust.Current, options.Time.GetTimestamp());
                dialer.Start();
                return dialed;
            };
        }

        public required IReadOnlyList<string> CriticalFeatureMethods { get; init; }

        public CallInvoker Invoker { get; }

        public int Generation
        {
            get
            {
                lock (_gate)
                {
                    RetireOutdatedLink();
                    return _generation + (_http2?.Generation ?? 0);
                }
            }
        }

        public ValueTask DisposeAsync()
        {
            lock (_gate)
            {
                _isDisposed = true;
                Retire();
                foreach ((ClientLink link, LinkDialer dialer, _, _, _) in _retired)
                {
                    link.Mailbox.Post(() => link.Abort(new SwarmException(SwarmErrorCode.Aborted, "the connection was closed")));
                    dialer.Stop();
                }

                _retired.Clear();
            }

            return _http2?.DisposeAsync() ?? ValueTask.CompletedTask;
        }

        private CallInvoker Select(IMethod method, object? request) =>
            CriticalMethods.Contains(method.FullName, CriticalFeatureMethods) && !IsTooLarge(request) && FindLink(method.Type) is { } link
                ? new PacketCallInvoker(link.Begin, _options.MaxSendSize, passesObjects: false)
                : GetHttp2();

        private bool IsTooLarge(object? request) =>
            _trust.Current is NodeCredentials { Role: NodeRole.Worker }
            && request is IMessage message
            && message.CalculateSize() > LinkFrames.MaxWorkerRequestSize;

        private ClientLink? FindLink(MethodType type)
        {
            lock (_gate)
            {
                ObjectDisposedException.ThrowIf(_isDisposed, typeof(IRpcConnection));
                RetireOutdatedLink();

                TimeSpan rejectionTime = type == MethodType.Unary ? RejectionTime : StreamRejectionTime;
                if (_current is { Link.IsRejected: true } && _options.Time.GetElapsedTime(_current.Time) < rejectionTime)
                {
                    return null;
                }

                if (_current is null || _current.Link.IsRetired)
                {
                    Retire();
                    _current = _dial();
                }

                return _current.Link.IsFull ? null : _current.Link;
            }
        }

        private CallInvoker GetHttp2()
        {
            lock (_gate)
            {
                ObjectDisposedException.ThrowIf(_isDisposed, typeof(IRpcConnection));
                _http2 ??= _connectHttp2();
                return _http2.Invoker;
            }
        }

        // The caller must hold the lock. New calls use the latest certificates while in-flight calls stay on the old link.
        private void RetireOutdatedLink()
        {
            if (
                _current is { } link
                && (!ReferenceEquals(link.Credentials, _trust.Current) || _options.Time.GetUtcNow() >= link.Tls.TrustedUntil)
            )
            {
                _generation++;
                Retire();
            }
        }

        // The caller must hold the lock.
        private void Retire()
        {
            _retired.RemoveAll(static old => old.Link is { IsClosed: true, HasCalls: false });
            if (_current?.Link is { } link)
            {
                _retired.Add(_current);
                _current = null;
                link.Mailbox.Post(link.Retire);
            }
        }
    }
}
