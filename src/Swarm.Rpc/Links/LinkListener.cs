// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.ComponentModel;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Rpc.Links;

namespace Swarm.Rpc.Internal;

/// <summary>
/// Accepts connections on a port without using the thread pool. It serves those that request a link and hands the rest to its host.
/// Connections wait here for a handshake slot, where rejecting them is cheapest. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LinkListener
{
    /// <summary>The maximum number of links across all workers, beyond which they fall back to HTTP/2. Managers are exempt.</summary>
    public const int MaxTotalWorkerLinks = 256;

    /// <summary>The maximum number of links per worker.</summary>
    public const int MaxLinksPerWorker = 8;

    private const int MaxLinksPerManager = 16;

    // Managers need a high limit because they forward their workers' calls.
    private const int MaxManagerCalls = 1_000;

    // Each handshake needs about 100 KiB.
    private const int MaxNodeHandshakes = 512;
    private const int MaxUnknownPeerHandshakes = 64;

    // Tasks share their node's address, so handshakes beyond this limit wait apart from the others.
    private const int MaxHandshakesPerAddress = 8;
    private const int MaxAcceptsPerTurn = 64;
    private const int MaxHelloSize = 4 * 1024;
    private const int TlsHeaderSize = 5;
    private const byte TlsHandshake = 22;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(20);

    // A link handshake that takes longer gives up its slot, so that stalled clients cannot block the queue.
    private static readonly TimeSpan LinkSlotTime = TimeSpan.FromMilliseconds(50);

    private readonly Socket _port;
    private readonly ILinkHost _host;
    private readonly CallerAuthorizer _authorizer;
    private readonly IMailboxFactory _mailboxes;
    private readonly Mailbox _mailbox;
    private readonly MethodTable _methods = new(RpcClientOptions.MaxReceiveSize, passesObjects: false);
    private readonly ConnectionQuota _nodeHandshakes = new(MaxNodeHandshakes);
    private readonly ConnectionQuota _unknownPeerHandshakes = new(MaxUnknownPeerHandshakes);
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private int _waitingUnknownPeers;

    // Accessed only on the poller thread.
    private readonly Dictionary<Origin, int> _handshakes = [];
    private readonly HandshakeGate _workerLinks;
    private readonly HandshakeGate _managers;
    private readonly HandshakeGate _workers;
    private readonly HandshakeGate _unknownPeers;
    private readonly HandshakeGate _busyAddresses;
    private readonly HashSet<Socket> _waiting = [];
    private readonly Dictionary<ServerLink, (string NodeId, CallerRole Role)> _links = [];
    private readonly byte[] _hello = new byte[MaxHelloSize];
    private bool _isStopping;

    /// <summary>Starts accepting connections.</summary>
    /// <param name="port">A listening socket. The listener takes ownership of it.</param>
    /// <param name="host">The server.</param>
    /// <param name="services">The services to host.</param>
    /// <param name="authorizer">Authorizes callers.</param>
    /// <param name="mailboxes">The mailbox factory for links.</param>
    /// <param name="logger">The logger for unexpected service exceptions.</param>
    public LinkListener(
        Socket port,
        ILinkHost host,
        IEnumerable<ServerServiceDefinition> services,
        CallerAuthorizer authorizer,
        IMailboxFactory mailboxes,
        ILogger logger
    )
    {
        _port = port;
        _host = host;
        _authorizer = authorizer;
        _mailboxes = mailboxes;
        _mailbox = mailboxes.CreateDedicated("link-listener");
        _methods.AddAll(services, authorizer, logger);
        _workerLinks = new HandshakeGate(HandshakeGate.MaxWorkerWait, _mailbox.Time);
        _managers = new HandshakeGate(host.HandshakeTimeout, _mailbox.Time);
        _workers = new HandshakeGate(HandshakeGate.MaxWorkerWait, _mailbox.Time);
        _unknownPeers = new HandshakeGate(host.HandshakeTimeout, _mailbox.Time);
        _busyAddresses = new HandshakeGate(host.HandshakeTimeout, _mailbox.Time);
        port.Blocking = false;
        Poller.Post(() => _mailbox.Observe(AcceptAsync()));
    }

    private static SocketPoller Poller => SocketPoller.Handshakes;

    /// <summary>Closes the port and then the links. Safe to call more than once.</summary>
    /// <param name="gracePeriod">The maximum time to wait for in-flight calls.</param>
    public async Task StopAsync(TimeSpan gracePeriod)
    {
        Poller.Post(Stop);
        using ITimer timer = TimeProvider.System.CreateTimer(_ => Poller.Post(CloseLinks), null, gracePeriod, Timeout.InfiniteTimeSpan);
        await _stopped.Task;
    }

    // A simple byte search is enough to route the connection. The TLS handshake confirms the protocol through ALPN.
    private static bool? RequestsLink(ReadOnlySpan<byte> hello)
    {
        if (hello.IndexOf(LinkFrames.Protocol.Protocol.Span) >= 0)
        {
            return true;
        }

        bool isComplete =
            hello.Length >= TlsHeaderSize
            && hello.Length >= Math.Min(TlsHeaderSize + BinaryPrimitives.ReadUInt16BigEndian(hello[3..]), MaxHelloSize);
        return hello[0] != TlsHandshake || isComplete ? false : null;
    }

    private void Stop()
    {
        _isStopping = true;
        Poller.Close(_port);
        _waiting.ToList().ForEach(Poller.Close);
        foreach (ServerLink link in _links.Keys)
        {
            link.Mailbox.Post(link.Stop);
        }

        Remove(null);
    }

    private void CloseLinks()
    {
        foreach (ServerLink link in _links.Keys)
        {
            link.Mailbox.Post(() => link.Close(new SwarmException(SwarmErrorCode.Unavailable, "the server stopped")));
        }
    }

    private void Remove(ServerLink? closed)
    {
        if (closed is not null)
        {
            _links.Remove(closed);
        }

        if (_isStopping && _links.Count == 0)
        {
            _stopped.TrySetResult();
        }
    }

    private async Task AcceptAsync()
    {
        while (await Poller.WaitAsync(_port, SelectMode.SelectRead))
        {
            try
            {
                AcceptWaiting();
            }
            catch (SocketException e) when (e.SocketErrorCode is SocketError.TooManyOpenSockets or SocketError.NoBufferSpaceAvailable)
            {
                await Poller.DelayAsync(RetryDelay, _mailbox.Time);
            }
            catch (SocketException)
            {
                // The client reset the connection while it was in the backlog.
            }
        }
    }

    private void AcceptWaiting()
    {
        for (int i = 0; i < MaxAcceptsPerTurn && _port.Poll(0, SelectMode.SelectRead); i++)
        {
            _mailbox.Observe(ServeAsync(_port.Accept()));
        }
    }

    private async Task ServeAsync(Socket socket)
    {
        try
        {
            socket.Blocking = false;
            var peer = (IPEndPoint)socket.RemoteEndPoint!;
            bool requestsLink = await WaitForHelloAsync(socket, peer);
            CallerRole role = _host.GetAddressRole(peer);
            var origin = new Origin(ConnectionQuota.SourceOf(peer), role == CallerRole.None ? null : peer.Address, requestsLink);
            _handshakes[origin] = _handshakes.GetValueOrDefault(origin) + 1;
            bool isBusy = _handshakes[origin] > MaxHandshakesPerAddress;
            try
            {
                await (
                    requestsLink
                        ? ServeLinkAsync(socket, peer, isBusy ? CallerRole.None : role)
                        : ServeHttp2Async(socket, peer, role, isBusy)
                );
            }
            finally
            {
                if (--_handshakes[origin] == 0)
                {
                    _handshakes.Remove(origin);
                }
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            Poller.Close(socket);
        }
    }

    // Separate queues keep a flood of one kind of peer from delaying the others.
    private async Task ServeHttp2Async(Socket socket, IPEndPoint peer, CallerRole role, bool isBusy)
    {
        HandshakeGate gate = role switch
        {
            _ when isBusy => _busyAddresses,
            CallerRole.Manager => _managers,
            CallerRole.Worker => _workers,
            _ => _unknownPeers,
        };
        using IDisposable? slot = await AdmitAsync(socket, peer, gate);
        if (slot is not null)
        {
            var released = new TaskCompletionSource();
            _host.AcceptHttp2(socket, () => Poller.Post(released.SetResult));
            await released.Task;
        }
    }

    private async Task ServeLinkAsync(Socket socket, IPEndPoint peer, CallerRole role)
    {
        if (role == CallerRole.None)
        {
            ServeUnknownPeer(socket, peer);
        }
        else if (role == CallerRole.Manager)
        {
            await HandshakeAsync(new PolledStream(socket, Poller, _mailbox.Time), peer, _nodeHandshakes);
        }
        else if (!TryDecline(socket))
        {
            await ServeWorkerLinkAsync(socket, peer);
        }
    }

    private async Task ServeWorkerLinkAsync(Socket socket, IPEndPoint peer)
    {
        Task handshake;
        using (IDisposable? slot = await AdmitAsync(socket, peer, _workerLinks))
        {
            if (slot is null || TryDecline(socket))
            {
                return;
            }

            handshake = HandshakeAsync(new PolledStream(socket, Poller, _mailbox.Time), peer, _nodeHandshakes);
            await Task.WhenAny(handshake, Poller.DelayAsync(LinkSlotTime, _mailbox.Time));
        }

        await handshake;
    }

    // Most workers of a large cluster get no link. Telling them so right away saves a TLS handshake.
    private bool TryDecline(Socket socket)
    {
        if (CountWorkerLinks() < MaxTotalWorkerLinks)
        {
            return false;
        }

        // Closing a socket with unread data would reset the connection, and could discard the alert.
        socket.Receive(_hello, SocketFlags.None, out _);
        socket.Send(LinkFrames.DeclineAlert, SocketFlags.None, out _);
        Poller.Close(socket);
        return true;
    }

    // Closes the connection and returns null, unless it gets a slot while its client is still waiting.
    private async Task<IDisposable?> AdmitAsync(Socket socket, EndPoint peer, HandshakeGate gate)
    {
        _waiting.Add(socket);
        using IDisposable place = _host.EnterHandshake(peer, () => CloseIfWaiting(socket));
        IDisposable? slot = await gate.EnterAsync();
        _waiting.Remove(socket);
        if (slot is null)
        {
            _host.OnOverloaded();
        }
        else if (!TcpMonitor.IsClosed(socket))
        {
            return slot;
        }

        slot?.Dispose();
        Poller.Close(socket);
        return null;
    }

    private void ServeUnknownPeer(Socket socket, IPEndPoint peer)
    {
        if (Volatile.Read(ref _waitingUnknownPeers) >= MaxUnknownPeerHandshakes)
        {
            Poller.Close(socket);
            return;
        }

        var stream = new PolledStream(socket, SocketPoller.UnknownPeers, _mailbox.Time);
        Interlocked.Increment(ref _waitingUnknownPeers);
        SocketPoller.UnknownPeers.Post(() =>
        {
            Interlocked.Decrement(ref _waitingUnknownPeers);
            _mailbox.Observe(HandshakeAsync(stream, peer, _unknownPeerHandshakes));
        });
    }

    // Returns whether the client requests a link.
    private async Task<bool> WaitForHelloAsync(Socket socket, EndPoint? peer)
    {
        _waiting.Add(socket);
        using IDisposable place = _host.EnterHandshake(peer, () => CloseIfWaiting(socket));
        using ITimer timer = _mailbox.Time.CreateTimer(_ => CloseIfWaiting(socket), null, _host.HandshakeTimeout, Timeout.InfiniteTimeSpan);
        try
        {
            for (TimeSpan delay = RetryDelay; await Poller.WaitAsync(socket, SelectMode.SelectRead); delay *= 2)
            {
                int count = socket.Receive(_hello, SocketFlags.Peek, out SocketError error);
                if (count == 0 && error != SocketError.WouldBlock)
                {
                    break;
                }

                if (count > 0 && RequestsLink(_hello.AsSpan(0, count)) is { } requestsLink)
                {
                    bool isExpected = _hello.AsSpan(0, count).IndexOf(Encoding.ASCII.GetBytes(_host.OnlyServerName ?? "")) >= 0;
                    return isExpected ? requestsLink : throw new SocketException((int)SocketError.ConnectionRefused);
                }

                // Peeking leaves the socket readable, so delay instead of spinning until the rest arrives.
                await Poller.DelayAsync(delay, _mailbox.Time);
            }

            throw new SocketException((int)SocketError.ConnectionAborted);
        }
        finally
        {
            _waiting.Remove(socket);
        }
    }

    private void CloseIfWaiting(Socket socket) =>
        Poller.Post(() =>
        {
            if (_waiting.Contains(socket))
            {
                Poller.Close(socket);
            }
        });

    private async Task HandshakeAsync(PolledStream stream, IPEndPoint address, ConnectionQuota quota)
    {
        var tls = new SslStream(stream);
        try
        {
            using (quota.Enter(address, stream.Dispose))
            using (_mailbox.Time.CreateTimer(_ => stream.Dispose(), null, _host.HandshakeTimeout, Timeout.InfiniteTimeSpan))
            {
                SslServerAuthenticationOptions options = _host.CreateTlsOptions();
                options.ApplicationProtocols = [LinkFrames.Protocol];
                await tls.AuthenticateAsServerAsync(options);
            }

            if (tls.NegotiatedApplicationProtocol == LinkFrames.Protocol)
            {
                PeerIdentity peer = _host.Identify(tls.RemoteCertificate as X509Certificate2, address);
                if (peer.Subject is null)
                {
                    _host.OnUntrustedNode(address);
                }

                CallerRole role = _authorizer.GetCurrentRole(peer);
                Poller.Post(() => Open(tls, stream, peer, role));
                return;
            }
        }
        catch (Exception)
        {
            // The peer is untrusted, so any failure is possible. A client that distrusts this server hangs up without sending its
            // certificate, so its request for a link is all that identifies it as a node.
            _host.OnUntrustedNode(address);
        }

        await tls.DisposeAsync();
    }

    private void Open(SslStream tls, PolledStream stream, PeerIdentity peer, CallerRole role)
    {
        string nodeId = peer.Subject?.CommonName ?? "";
        int maxCalls = GetMaxCalls(nodeId, role);
        IDisposable? watch = null;
        ServerLink link = null!;
        link = new ServerLink(SelectMailbox(nodeId, role), _methods, peer, maxCalls, OnClosed)
        {
            CriticalFeatureMethods = _authorizer.CriticalFeatureMethods,
        };
        if (_isStopping || !new TlsWire(tls, stream, link).TryStart())
        {
            tls.Dispose();
            return;
        }

        // Watch the certificate before the client can make a call. Going through this thread keeps the greeting first.
        if (maxCalls > 0)
        {
            _links.Add(link, (nodeId, role));
            watch = _host.WatchCertificate(peer, () => Poller.Post(() => link.Mailbox.Post(link.GoAway)));
        }

        link.Mailbox.Post(link.Greet);

        void OnClosed() =>
            Poller.Post(() =>
            {
                watch?.Dispose();
                Remove(link);
            });
    }

    // A worker's links share one mailbox so that it can occupy only one dedicated thread.
    private Mailbox SelectMailbox(string nodeId, CallerRole role)
    {
        ServerLink? earlier = role == CallerRole.Worker ? _links.FirstOrDefault(other => other.Value == (nodeId, role)).Key : null;
        return earlier?.Mailbox ?? _mailboxes.CreateDedicated("link");
    }

    // Returns 0 to reject the link. The caller falls back to HTTP/2, which reports authorization errors and enforces the anonymous caller
    // limits.
    private int GetMaxCalls(string nodeId, CallerRole role)
    {
        int ofNode = _links.Values.Count(other => other.NodeId == nodeId);
        return role switch
        {
            CallerRole.Manager when ofNode < MaxLinksPerManager => MaxManagerCalls,
            CallerRole.Worker when ofNode < MaxLinksPerWorker && CountWorkerLinks() < MaxTotalWorkerLinks => ClientLink.GuaranteedMaxCalls,
            _ => 0,
        };
    }

    private int CountWorkerLinks() => _links.Values.Count(static link => link.Role == CallerRole.Worker);

    // Nodes often share an IPv6 prefix, so each is identified by its full address.
    private readonly record struct Origin(ulong Source, IPAddress? NodeAddress, bool RequestsLink);
}
