// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Swarm.EngineApi.Forwarding;

/// <summary>Wraps Kestrel's socket transport to add a <see cref="ClientConnection"/> feature to each connection.</summary>
internal sealed class ClientTransport(IOptions<SocketTransportOptions> options, ILoggerFactory loggers)
    : IConnectionListenerFactory,
        IConnectionListenerFactorySelector
{
    private readonly SocketTransportFactory _sockets = new(options, loggers);

    public bool CanBind(EndPoint endpoint) => _sockets.CanBind(endpoint);

    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        new Listener(await _sockets.BindAsync(endpoint, cancellationToken));

    private sealed class Listener(IConnectionListener sockets) : IConnectionListener
    {
        public EndPoint EndPoint => sockets.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            // Passing through the thread pool's queue accepts connections only as fast as they are served. A flood then waits in the
            // kernel's backlog, and not ahead of heartbeats and operators' commands.
            await Task.Yield();
            ConnectionContext? connection = await sockets.AcceptAsync(cancellationToken);
            if (connection is not null)
            {
                ClientConnection.Add(connection);
            }

            return connection;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => sockets.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => sockets.DisposeAsync();
    }
}

/// <summary>
/// Lets a request keep a half-closed connection open. Kestrel normally closes the connection when the client shuts down its side, but
/// <c>echo hi | docker exec -i C cat</c> does exactly that before waiting for output. Thread-safe.
/// </summary>
#pragma warning disable CA1001 // The web server uses the token until the connection closes. The source has no timer.
internal sealed class ClientConnection
#pragma warning restore CA1001
{
    private readonly CancellationTokenSource _closed = new();
    private volatile bool _staysOpen;

    private ClientConnection() { }

    /// <summary>Adds this feature to a new connection. Must be called before the web server uses it.</summary>
    public static void Add(ConnectionContext connection)
    {
        var client = new ClientConnection();
        connection.ConnectionClosed.Register(static state => ((ClientConnection)state!).OnClientClosed(), client);
        connection.ConnectionClosed = client._closed.Token;
        connection.Features.Set(client);
    }

    /// <summary>
    /// Keeps the connection open after the client half-closes it. The response must then close the connection when it completes. A client
    /// disconnect is detected on the next write.
    /// </summary>
    public void StayOpen() => _staysOpen = true;

    private void OnClientClosed()
    {
        if (!_staysOpen)
        {
            _closed.Cancel();
        }
    }
}
