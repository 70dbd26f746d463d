// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting.Internal;

/// <summary>
/// A manager's gRPC server, which exposes a remote API over mutual TLS and a local control socket. Remote callers without a certificate can
/// only join the cluster. Control socket callers act with this node's identity.
/// </summary>
/// <remarks>
/// Both endpoints use HTTP/2 and TLS 1.2 or later. The remote API also accepts links, which are node-to-node connections that bypass the
/// thread pool. New connections use the latest certificate and root CA. The server gracefully closes a connection before its client
/// certificate expires, letting in-flight calls continue. Thread-safe.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RpcServer : IAsyncDisposable
{
    private readonly RpcServerOptions _options;
    private readonly NodeCredentialsSource _credentials;
    private readonly ILoggerFactory _loggers;
    private readonly ILogger _logger;
    private readonly List<WebApplication> _listeners = [];
    private readonly CallerAuthorizer _authorizer;
    private readonly ConnectionQuota _nodeHandshakes;
    private readonly ConnectionQuota _unknownPeerHandshakes;
    private readonly ConnectionQuota _anonymousConnections;
    private readonly ConnectionRules _rules;
    private OpenPort? _port;
    private LinkListener? _links;
    private Task _startOnDemand = Task.CompletedTask;

    /// <summary>Creates a server. Call <see cref="StartAsync(CancellationToken)"/> to open its listeners.</summary>
    /// <param name="options">The addresses and services.</param>
    /// <param name="credentials">The node's credentials, which must include a certificate by the time the server starts.</param>
    /// <param name="loggers">The logger factory, or null to disable logging.</param>
    /// <exception cref="ArgumentException">The options are not valid.</exception>
    public RpcServer(RpcServerOptions options, NodeCredentialsSource credentials, ILoggerFactory? loggers = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(credentials);
        options.Validate();
        _options = options;
        _credentials = credentials;
        _loggers = DeferredLoggerFactory.Wrap(loggers);
        _logger = _loggers.CreateLogger<RpcServer>();
        _authorizer = new CallerAuthorizer(options, credentials, options.Time);
        _nodeHandshakes = new ConnectionQuota(options.MaxHandshakes);
        _unknownPeerHandshakes = new ConnectionQuota(options.MaxHandshakes);
        _anonymousConnections = new ConnectionQuota(options.AnonymousCallers.MaxConnections);
        _rules = new ConnectionRules(options, credentials, _logger);
    }

    /// <summary>Gets the remote API's listening endpoint, or null if the server has not started or has no remote API.</summary>
    public IPEndPoint? RemoteEndPoint { get; private set; }

    /// <summary>Starts all listeners. If any fails, the others are closed.</summary>
    /// <param name="cancellationToken">Cancels startup.</param>
    /// <returns>A task that completes when the server is accepting calls.</returns>
    /// <exception cref="SwarmException">
    /// InvalidArgument: an address or path is not valid. FailedPrecondition: the port or socket is in use, the address does not belong to
    /// this machine, or there are no credentials.
    /// </exception>
    public async Task StartAsync(CancellationToken cancellationToken = default)
    {
        if (_credentials.Current is null)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "the server requires a node certificate. Join or create a cluster first."
            );
        }

        try
        {
            if (_options.RemoteAddress is { } address)
            {
                await StartRemoteAsync(RpcAddress.ParseListen(address), cancellationToken);
            }

            if (_options.ControlSocketPath is { } path)
            {
                await StartLocalAsync(RpcAddress.ParseSocket(path), cancellationToken);
            }

            if (_port is not null && _options.StartsOnDemand)
            {
                _startOnDemand = ServeOnDemandAsync(_port);
            }
        }
        catch
        {
            await DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Stops the server, rejecting new calls and aborting any still in flight after <see cref="RpcServerOptions.StopGracePeriod"/>. Safe to
    /// call more than once.
    /// </summary>
    /// <returns>A task that completes when all connections are closed.</returns>
    public async ValueTask DisposeAsync()
    {
        _rules.Dispose();
        Task linksClosed = _links?.StopAsync(_options.StopGracePeriod) ?? Task.CompletedTask;
        _port?.Close();
        Task stopped = StopListenersAsync(linksClosed);
        await (_options.LetsCallsFinish ? linksClosed : stopped);
    }

    private async Task StopListenersAsync(Task linksClosed)
    {
        await _startOnDemand;
        WebApplication[] listeners = [.. _listeners];
        _listeners.Clear();
        foreach (WebApplication listener in listeners)
        {
            try
            {
                await listener.StopAsync(CancellationToken.None);
            }
            catch (OperationCanceledException)
            {
                // The grace period expired and the remaining calls were aborted.
            }

            await listener.DisposeAsync();
        }

        await linksClosed;
        _port?.Dispose();

        // The listener has already deleted the control socket file. Deleting it here could remove a socket that another manager has since
        // created.
    }

    private async Task StartRemoteAsync(IPEndPoint endPoint, CancellationToken cancellationToken)
    {
        try
        {
            _port = new OpenPort(endPoint, new ServerLoggerFactory(_loggers).CreateLogger<OpenPort>());
        }
        catch (SocketException e)
        {
            throw Explain(e, $"cannot start the {_options.RemoteApiName} on {endPoint}", _options.RemoteAddressSetting);
        }

        RemoteEndPoint = new IPEndPoint(endPoint.Address, ((IPEndPoint)_port.EndPoint).Port);
        IMailboxFactory mailboxes = _options.Mailboxes ?? new ThreadPoolMailboxFactory(_options.Time);
        _links = new LinkListener(
            _port.Socket,
            new LinkHost(this, _port),
            _options.RemoteServices,
            _authorizer,
            mailboxes,
            CreateCallLogger()
        );
        if (!_options.StartsOnDemand)
        {
            await ServeRemoteAsync(_port, cancellationToken);
        }

        RpcServerLog.RemoteListening(_logger, _options.RemoteApiName, RemoteEndPoint);
    }

    private async Task ServeOnDemandAsync(OpenPort port)
    {
        try
        {
            // Server startup is CPU-intensive, so don't resume in the node's mailbox.
            if (await port.WaitForClientAsync().ConfigureAwait(ConfigureAwaitOptions.ForceYielding))
            {
                await ServeRemoteAsync(port, CancellationToken.None);
            }
        }
        catch (Exception e)
        {
            // Close the port so that clients fail instead of hanging.
            port.Dispose();
            _options.StartFailed(e);
        }
    }

    private Task ServeRemoteAsync(OpenPort port, CancellationToken cancellationToken)
    {
        void Secure(ListenOptions listen)
        {
            listen.Use(LimitHandshakes);
            listen.UseHttps(Handshake(askClient: true));
            listen.Use(AssumeHttp2);
            listen.Use(SetPeerIdentity);
            listen.Use(LimitAnonymousConnections);
            listen.Use(CloseBeforeExpiry);
        }

        var listener = KestrelListener.Build(
            _options,
            AddInterceptors(_options.RemoteServices, RemotePeer),
            port.EndPoint,
            Secure,
            services => services.RemoveAll<IConnectionListenerFactory>().AddSingleton<IConnectionListenerFactory>(port),
            new CallGate(_authorizer, _options.AnonymousCallers, _options.RejectIfOverloaded),
            _loggers
        );
        _listeners.Add(listener);
        return listener.StartAsync(cancellationToken);
    }

    private async Task StartLocalAsync(UnixDomainSocketEndPoint endPoint, CancellationToken cancellationToken)
    {
        string path = endPoint.ToString()!;
        using var pathLock = ControlSocketLock.Acquire(endPoint, _options.ControlSocketPathSetting);
        ILogger logger = _loggers.CreateLogger<AuthorityMiddleware>();
        var listener = KestrelListener.Build(
            _options,
            AddInterceptors(_options.LocalServices, static _ => new PeerIdentity(null, DateTimeOffset.MaxValue, "", IsLocal: true)),
            endPoint,
            l =>
            {
                l.UseHttps(Handshake(askClient: false));
                l.Use(next => new AuthorityMiddleware(next, logger).OnConnectionAsync);
            },
            static services => services.Configure<SocketTransportOptions>(static o => o.CreateBoundListenSocket = PrivateSocket.Bind),
            gate: null,
            _loggers
        );
        _listeners.Add(listener);
        try
        {
            await listener.StartAsync(cancellationToken);
        }
        catch (Exception e) when (e is IOException or SocketException or AddressInUseException or UnauthorizedAccessException)
        {
            throw Explain(e, $"cannot create the control socket {path}", _options.ControlSocketPathSetting);
        }

        RpcServerLog.ControlListening(_logger, path);
    }

    private static SwarmException Explain(Exception error, string problem, string setting)
    {
        SocketException? cause =
            error as SocketException ?? error.InnerException as SocketException ?? error.InnerException?.InnerException as SocketException;
        string reason = cause?.SocketErrorCode switch
        {
            SocketError.AddressAlreadyInUse => $"address already in use. Stop the process that is using it, or set a different {setting}.",
            SocketError.AddressNotAvailable => $"this machine does not have this address. Set {setting} to an address of this machine.",
            SocketError.AccessDenied => $"permission denied. Set a different {setting}, or run as a user with the required permission.",
            _ => error.Message,
        };
        return new SwarmException(SwarmErrorCode.FailedPrecondition, $"{problem}: {reason}", error);
    }

    private List<ServerServiceDefinition> AddInterceptors(
        IReadOnlyList<ServerServiceDefinition> services,
        Func<ServerCallContext, PeerIdentity> peer
    )
    {
        Interceptor[] interceptors = ServiceInterception.CreateServerInterceptors(_authorizer, Accept, CreateCallLogger());
        return [.. services.Select(s => s.With(interceptors))];

        PeerIdentity Accept(ServerCallContext context)
        {
            context.SetResponseLifetime(static (call, resource) => call.GetHttpContext().Response.RegisterForDispose(resource));
            return peer(context);
        }
    }

    private ILogger CreateCallLogger() => ServerLoggerFactory.HideCancellations(_loggers.CreateLogger(typeof(ServiceInterception)));

    private TlsHandshakeCallbackOptions Handshake(bool askClient) =>
        new()
        {
            HandshakeTimeout = _options.HandshakeTimeout,
            OnConnection = _ => ValueTask.FromResult(_rules.CreateTlsOptions(askClient)),
        };

    // SwarmKit nodes skip ALPN after renewing their certificate but still use HTTP/2, the only protocol this server supports.
    private static ConnectionDelegate AssumeHttp2(ConnectionDelegate next) =>
        connection =>
        {
            if (connection.Features.Get<ITlsApplicationProtocolFeature>() is { ApplicationProtocol.IsEmpty: true })
            {
                connection.Features.Set<ITlsApplicationProtocolFeature>(Http2Assumed.Instance);
            }

            return next(connection);
        };

    private ConnectionDelegate SetPeerIdentity(ConnectionDelegate next) =>
        connection =>
        {
            X509Certificate2? certificate = connection.Features.Get<ITlsConnectionFeature>()?.ClientCertificate;
            connection.Features.Set(_rules.Identify(certificate, connection.RemoteEndPoint));
            return next(connection);
        };

    private ConnectionDelegate LimitHandshakes(ConnectionDelegate next) =>
        async connection =>
        {
            using IDisposable place = Enter(SelectHandshakes(connection.RemoteEndPoint), connection);
            using HandshakeSlot slot = connection.Features.GetRequiredFeature<HandshakeSlot>();
            connection.Features.Set(new HandshakeInProgress(place, slot));
            await next(connection);
        };

    // Once the handshake completes, only anonymous connections count against a quota.
    private ConnectionDelegate LimitAnonymousConnections(ConnectionDelegate next) =>
        async connection =>
        {
            connection.Features.GetRequiredFeature<HandshakeInProgress>().Dispose();
            connection.Features.Set(new CallGate.AnonymousCalls(connection));
            bool isAnonymous = _authorizer.GetRole(connection.Features.GetRequiredFeature<PeerIdentity>()) == CallerRole.None;
            using IDisposable? place = isAnonymous ? Enter(_anonymousConnections, connection) : null;
            await next(connection);
        };

    private CallerRole GetAddressRole(EndPoint? peer) =>
        peer is IPEndPoint ip
            ? _options.GetAddressRole(ip.Address.IsIPv4MappedToIPv6 ? ip.Address.MapToIPv4() : ip.Address)
            : CallerRole.None;

    private ConnectionQuota SelectHandshakes(EndPoint? peer) =>
        GetAddressRole(peer) == CallerRole.None ? _unknownPeerHandshakes : _nodeHandshakes;

    private IDisposable Enter(ConnectionQuota quota, ConnectionContext connection) =>
        Enter(quota, connection.RemoteEndPoint, () =>
            connection.Abort(new ConnectionAbortedException("there are too many connections of this kind"))
        );

    private IDisposable Enter(ConnectionQuota quota, EndPoint? peer, Action close) => quota.Enter(peer, () =>
        {
            RpcServerMeter.LimitExceeded();
            RpcServerLog.ExcessConnection(_logger, peer);
            close();
        });

    private ConnectionDelegate CloseBeforeExpiry(ConnectionDelegate next) =>
        async connection =>
        {
            PeerIdentity? peer = connection.Features.Get<PeerIdentity>();
            if (peer?.Subject is null)
            {
                await next(connection);
                return;
            }

            using IDisposable watch = _rules.WatchCertificate(peer, () =>
                connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose()
            );
            await next(connection);
        };

    private static PeerIdentity RemotePeer(ServerCallContext context) =>
        context.GetHttpContext().Features.Get<PeerIdentity>()
        ?? throw new InvalidOperationException("the call's connection has no peer identity");

    private sealed record HandshakeInProgress(IDisposable Reservation, IDisposable Slot) : IDisposable
    {
        public void Dispose()
        {
            Reservation.Dispose();
            Slot.Dispose();
        }
    }

    private sealed class LinkHost(RpcServer server, OpenPort port) : ILinkHost
    {
        public TimeSpan HandshakeTimeout => server._options.HandshakeTimeout;

        public string? OnlyServerName => server._options.OnlyServerName;

        public IDisposable EnterHandshake(EndPoint? peer, Action close) => server.Enter(server.SelectHandshakes(peer), peer, close);

        public CallerRole GetAddressRole(EndPoint? peer) => server.GetAddressRole(peer);

        public void OnOverloaded() => RpcServerMeter.Overloaded();

        public void OnUntrustedNode(IPEndPoint peer) =>
            server._options.UntrustedNodeCalled((peer.Address.IsIPv4MappedToIPv6 ? peer.Address.MapToIPv4() : peer.Address).ToString());

        public void AcceptHttp2(Socket socket, Action release) =>
            port.Add(socket, EnterHandshake(socket.RemoteEndPoint, socket.Dispose), new HandshakeSlot(release, server._options.Time));

        public SslServerAuthenticationOptions CreateTlsOptions() => server._rules.CreateTlsOptions(askClient: true);

        public PeerIdentity Identify(X509Certificate2? certificate, EndPoint? peer) => server._rules.Identify(certificate, peer);

        public IDisposable WatchCertificate(PeerIdentity peer, Action close) => server._rules.WatchCertificate(peer, close);
    }

    private sealed class Http2Assumed : ITlsApplicationProtocolFeature
    {
        public static readonly Http2Assumed Instance = new();

        public ReadOnlyMemory<byte> ApplicationProtocol => SslApplicationProtocol.Http2.Protocol;
    }
}
