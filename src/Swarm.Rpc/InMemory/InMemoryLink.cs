// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.InMemory;

/// <summary>
/// A simulated network connection that performs a handshake and then carries calls in both directions. The client and server sides run in
/// their respective mailboxes and share only lock-protected state.
/// </summary>
#pragma warning disable CA1001 // Break always closes a link and disposes timers.
internal sealed class InMemoryLink
#pragma warning restore CA1001
{
    // Simulates the keep-alive timeout that detects loss on a real network.
    private static readonly TimeSpan LossTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly InMemoryNetwork _network;
    private readonly TransmissionQueue _toServer;
    private readonly TransmissionQueue _toClient;
    private readonly List<ClientCall> _clientCalls = [];
    private readonly List<ServerCall> _serverCalls = [];
    private readonly Queue<Action> _beforeOpen = new();
    private readonly LinkedListNode<InMemoryLink> _node;
    private ITimer? _connectTimer;
    private ITimer? _lossTimer;
    private SwarmException? _broken;
    private string? _crashed;
    private IPeerCredentials? _clientCredentials;
    private DateTimeOffset _trustedUntil = DateTimeOffset.MaxValue;
    private int _reservedCalls;
    private int _taskStreams;
    private bool _isLatestCertificate;
    private bool _open;
    private bool _accepted;

    private InMemoryLink(InMemoryNetwork network, LinkEnd client, LinkEnd server, InMemoryListener? listener)
    {
        _network = network;
        Client = client;
        Server = server;
        Listener = listener;
        _toServer = new TransmissionQueue(server, _gate);
        _toClient = new TransmissionQueue(client, _gate);
        _node = new LinkedListNode<InMemoryLink>(this);

        // This comes last, because another thread can break the link as soon as it is registered.
        network.Register(_node);
    }

    public LinkEnd Client { get; }

    public LinkEnd Server { get; }

    /// <summary>Gets the listener, or null once the connection is broken, so that clients don't keep a stopped server in memory.</summary>
    public InMemoryListener? Listener { get; private set; }

    public PeerIdentity? Peer { get; private set; }

    /// <summary>Gets or sets whether all further transmissions are lost. Neither side notices until it sends something.</summary>
    public bool IsBlackHoled { get; set; }

    public bool IsBroken => Volatile.Read(ref _broken) is not null;

    /// <summary>Opens a connection. Calls can be added immediately and are queued until the handshake completes.</summary>
    public static InMemoryLink Open(InMemoryNetwork network, LinkEnd client, RpcTrust trust, string address, string serverName)
    {
        InMemoryListener? listener = network.Find(client.Host, address);
        listener = listener?.AnswersTo(serverName) == true ? listener : null;
        int colon = address.LastIndexOf(':');
        var server = listener?.End ?? new LinkEnd(colon > 0 ? address[..colon] : address, client.Mailbox);
        var link = new InMemoryLink(network, client, server, listener);
        link._connectTimer = client.Mailbox.Time.CreateTimer(
            _ => link.ConnectTimedOut(address),
            null,
            ConnectTimeout,
            Timeout.InfiniteTimeSpan
        );
        link._clientCredentials = trust.Current;
        ByteString? certificate = link._clientCredentials?.Pair.CertificatePem;
        Handshake(listener is null ? 1 : network.Options.ConnectRoundTrips);
        return link;

        void Handshake(int roundTrips)
        {
            if (roundTrips > 1)
            {
                link.Send(toServer: true, 0, () => link.Send(toServer: false, 0, () => Handshake(roundTrips - 1)));
            }
            else
            {
                link.Send(toServer: true, certificate?.Length ?? 0, () => link.Accept(certificate, trust, address, serverName));
            }
        }
    }

    /// <summary>Checks whether the certificates exchanged in the handshake are still current.</summary>
    public bool UsesCurrentCertificates(RpcTrust trust)
    {
        lock (_gate)
        {
            return ReferenceEquals(_clientCredentials, trust.Current) && Client.Mailbox.Time.GetUtcNow() < _trustedUntil;
        }
    }

    /// <summary>Reserves the connection for a call that is about to be added. Returns false if the connection is broken.</summary>
    public bool ReserveCall()
    {
        lock (_gate)
        {
            _reservedCalls++;
            return _broken is null;
        }
    }

    /// <summary>Closes the connection once its calls complete. Do not reserve new calls afterward.</summary>
    public void CloseWhenDone()
    {
        lock (_gate)
        {
            _isLatestCertificate = true;
        }

        CloseIfDone();
    }

    /// <summary>Adds a call. The call fails if the connection is broken.</summary>
    public void Add(InMemoryClientCall call)
    {
        SwarmException? rejection;
        lock (_gate)
        {
            _reservedCalls--;
            rejection = _broken;
            if (rejection is null && !call.IsTaskStream && _clientCalls.Count - _taskStreams >= _network.Options.MaxCallsPerConnection)
            {
                rejection = LoadShedding.Reject("connection", "the connection has reached its concurrent call limit. Try again later");
            }

            if (rejection is null)
            {
                _clientCalls.Add(call);
                _taskStreams += call.IsTaskStream ? 1 : 0;
            }
        }

        if (rejection is not null)
        {
            call.Fail(rejection);
        }
    }

    public void Remove(InMemoryClientCall call)
    {
        lock (_gate)
        {
            if (_clientCalls.Remove(call) && call.IsTaskStream)
            {
                _taskStreams--;
            }
        }

        CloseIfDone();
    }

    public void Add(ServerCall call)
    {
        lock (_gate)
        {
            _serverCalls.Add(call);
        }
    }

    public void Remove(ServerCall call)
    {
        lock (_gate)
        {
            _serverCalls.Remove(call);
        }
    }

    /// <summary>Sends call data to the server, buffering it until the connection is open.</summary>
    public void SendToServer(int size, Action chunk)
    {
        lock (_gate)
        {
            if (!_open)
            {
                if (_broken is null)
                {
                    _beforeOpen.Enqueue(() => Send(true, size, chunk));
                }

                return;
            }
        }

        Send(toServer: true, size, chunk);
    }

    public void SendToClient(int size, Action chunk) => Send(toServer: false, size, chunk);

    /// <summary>Aborts the connection, failing in-flight calls on both sides.</summary>
    public void Break(SwarmException reason)
    {
        ClientCall[] clientCalls;
        ServerCall[] serverCalls;
        lock (_gate)
        {
            if (_broken is not null)
            {
                return;
            }

            // No call data is sent until both sides have accepted the connection.
            reason = _accepted ? reason : NotConnectedException.Mark(reason);
            Volatile.Write(ref _broken, reason);
            _toServer.Close();
            _toClient.Close();
            _connectTimer?.Dispose();
            _lossTimer?.Dispose();
            _beforeOpen.Clear();
            Listener = null;
            clientCalls = _crashed == Client.Host ? [] : [.. _clientCalls];
            serverCalls = _crashed == Server.Host ? [] : [.. _serverCalls];
            _clientCalls.Clear();
            _serverCalls.Clear();
        }

        _network.Unregister(_node);
        if (clientCalls.Length > 0)
        {
            Client.Mailbox.Post(() => Array.ForEach(clientCalls, c => c.Fail(reason)));
        }

        if (serverCalls.Length > 0)
        {
            Server.Mailbox.Post(() => Array.ForEach(serverCalls, c => c.Abort()));
        }
    }

    /// <summary>
    /// Marks a host as crashed without notifying its calls. The other side notices immediately, or after the loss timeout if
    /// <paramref name="silently"/> is true.
    /// </summary>
    public void Crash(string host, bool silently)
    {
        lock (_gate)
        {
            _crashed = host;
            _toServer.IsLost = _toClient.IsLost = true;
        }

        if (silently)
        {
            StartLossTimer();
        }
        else
        {
            Break(new SwarmException(SwarmErrorCode.Unavailable, $"the connection to {host} was lost"));
        }
    }

    private void CloseIfDone()
    {
        lock (_gate)
        {
            if (!_isLatestCertificate || _reservedCalls > 0 || _clientCalls.Count > 0)
            {
                return;
            }
        }

        Break(new SwarmException(SwarmErrorCode.Aborted, "the connection was closed"));
    }

    private void Send(bool toServer, int size, Action chunk)
    {
        (LinkEnd from, LinkEnd to, TransmissionQueue direction) = toServer ? (Client, Server, _toServer) : (Server, Client, _toClient);
        if (IsBroken)
        {
            return;
        }

        LinkDecision decision = _network.Options.Policy?.Decide(from.Host, to.Host, size) ?? LinkDecision.Deliver();
        if (IsBlackHoled || _network.Options.Policy?.IsBlocked(Client.Host, Server.Host) == true)
        {
            decision = LinkDecision.Drop();
        }

        lock (_gate)
        {
            if (_broken is not null || direction.IsLost)
            {
                return;
            }

            switch (decision.Action)
            {
                case LinkAction.Deliver:
                    direction.Send(decision.Delay, () => Arrive(chunk));
                    return;
                case LinkAction.Drop:
                    direction.IsLost = true;
                    break;
                case LinkAction.Reset:
                    direction.Send(decision.Delay, () => Break(CreateBrokenError()));
                    direction.IsLost = true;
                    return;
            }
        }

        StartLossTimer();
    }

    private void Arrive(Action chunk)
    {
        if (!IsBroken)
        {
            chunk();
        }
    }

    private void StartLossTimer()
    {
        lock (_gate)
        {
            if (_broken is null)
            {
                _lossTimer ??= Client.Mailbox.Time.CreateTimer(
                    _ => Break(CreateBrokenError()),
                    null,
                    LossTimeout,
                    Timeout.InfiniteTimeSpan
                );
            }
        }
    }

    private SwarmException CreateBrokenError() =>
        new(SwarmErrorCode.Unavailable, $"the connection between {Client.Host} and {Server.Host} was lost");

    private void ConnectTimedOut(string address)
    {
        if (!_open)
        {
            Break(
                new SwarmException(
                    SwarmErrorCode.Unavailable,
                    $"no response from {address}. Check the address and that the manager is running."
                )
            );
        }
    }

    // Runs in the server's mailbox.
    private void Accept(ByteString? certificate, RpcTrust trust, string address, string serverName)
    {
        NodeCredentials? serverCredentials = null;
        SwarmException? rejection = null;
        try
        {
            (Peer, serverCredentials) = Listener is not { } listener
                ? throw new SwarmException(
                    SwarmErrorCode.Unavailable,
                    $"cannot connect to {address}: nothing is listening there. Check the address and that the manager is running."
                )
                : listener.Accept(certificate, Client.Host);
        }
        catch (SwarmException e)
        {
            rejection =
                e.Code == SwarmErrorCode.Unavailable
                    ? e
                    : new SwarmException(
                        SwarmErrorCode.Unauthenticated,
                        $"the manager at {address} rejected this {trust.Side}'s certificate: {e.Message}",
                        e
                    );
        }

        ByteString? own = serverCredentials?.Pair.CertificatePem;
        Send(toServer: false, own?.Length ?? 0, () => Finish(rejection, own, trust, address, serverName));
    }

    // Runs in the client's mailbox.
    private void Finish(SwarmException? rejection, ByteString? certificate, RpcTrust trust, string address, string serverName)
    {
        SwarmException? problem = rejection ?? ValidateServer(certificate, trust, address, serverName);
        if (problem is not null)
        {
            Break(problem);
            return;
        }

        while (true)
        {
            Action? next;
            lock (_gate)
            {
                _accepted = true;
                if (!_beforeOpen.TryDequeue(out next))
                {
                    _open = true;
                    _connectTimer?.Dispose();
                    return;
                }
            }

            next();
        }
    }

    private SwarmException? ValidateServer(ByteString? certificate, RpcTrust trust, string address, string serverName)
    {
        bool isPostponed = trust.Pending?.TryPostpone(root => FindProblem(certificate, root, address, serverName) is null) == true;
        return isPostponed || !trust.IsVerified ? null : FindProblem(certificate, trust.RootPem, address, serverName);
    }

    private SwarmException? FindProblem(ByteString? certificate, ByteString? root, string address, string serverName)
    {
        try
        {
            if (certificate is null || root is null)
            {
                throw new SwarmException(SwarmErrorCode.Unauthenticated, "the server or this node has no certificate");
            }

            CertificateIssuer issuer = _network.Options.Issuer;
            issuer.Verify(certificate, root, Client.Mailbox.Time.GetUtcNow());
            NodeCertificateInfo info = issuer.Read(certificate, root);
            lock (_gate)
            {
                _trustedUntil = info.NotAfter;
            }

            bool hasName =
                serverName == info.NodeId
                || serverName == SwarmRoleNames.OrganizationalUnit(info.Role)
                || (serverName == SwarmRoleNames.CertificateAuthority && info.Role == Api.NodeRole.Manager);
            return hasName
                ? null
                : throw new SwarmException(
                    SwarmErrorCode.Unauthenticated,
                    $"its certificate is not valid for {serverName}. It is a different node, or not a manager of this cluster."
                );
        }
        catch (SwarmException e)
        {
            return new SwarmException(SwarmErrorCode.Unauthenticated, $"cannot trust the server at {address}: {e.Message}", e);
        }
    }
}

/// <summary>One end of a connection: a host name and the mailbox that processes incoming data.</summary>
internal sealed record LinkEnd(string Host, Mailbox Mailbox);

/// <summary>
/// One direction of a connection. Delivers transmissions in order, possibly delayed, and stops after the first loss. Guarded by the link's
/// lock.
/// </summary>
internal sealed class TransmissionQueue(LinkEnd to, Lock gate)
{
    private readonly MonotonicClock _clock = new(to.Mailbox.Time);
    private readonly Queue<(DateTimeOffset Due, Action Chunk)> _inFlight = new();
    private DateTimeOffset _lastDue = DateTimeOffset.MinValue;
    private ITimer? _timer;
    private bool _closed;

    /// <summary>Gets or sets whether a transmission was lost. All later transmissions are then lost too.</summary>
    public bool IsLost { get; set; }

    /// <summary>Sends a transmission. It arrives after the delay, but never before earlier transmissions.</summary>
    public void Send(TimeSpan delay, Action chunk)
    {
        TimeProvider time = to.Mailbox.Time;
        DateTimeOffset now = _clock.Now;
        DateTimeOffset due = now + delay;
        _lastDue = due > _lastDue ? due : _lastDue;
        if (_inFlight.Count == 0 && _lastDue <= now)
        {
            to.Mailbox.Post(chunk);
            return;
        }

        _inFlight.Enqueue((_lastDue, chunk));
        if (_inFlight.Count == 1)
        {
            _timer ??= time.CreateTimer(_ => Arrive(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            _timer.Change(_lastDue - now, Timeout.InfiniteTimeSpan);
        }
    }

    public void Close()
    {
        _closed = true;
        _inFlight.Clear();
        _timer?.Dispose();
    }

    private void Arrive()
    {
        lock (gate)
        {
            DateTimeOffset now = _clock.Now;
            while (!_closed && _inFlight.TryPeek(out var next))
            {
                if (next.Due > now)
                {
                    _timer!.Change(next.Due - now, Timeout.InfiniteTimeSpan);
                    return;
                }

                _inFlight.Dequeue();
                to.Mailbox.Post(next.Chunk);
            }
        }
    }
}
