// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;

namespace Swarm.Hosting;

/// <summary>
/// A port that is open before its web server exists. It is also the transport of this server, which receives the connection that
/// <see cref="WaitForClientAsync"/> has accepted, and then all others.
/// </summary>
internal sealed class OpenPort : IConnectionListenerFactory, IConnectionListener, IDisposable
{
    private readonly SocketTransportOptions _options = new();
    private readonly Socket _listener;
    private readonly ILogger _logger;
    private SocketConnectionContextFactory? _connections;
    private Socket? _first;

    /// <exception cref="SocketException">The port cannot be opened.</exception>
    public OpenPort(IPEndPoint endPoint, ILogger logger)
    {
        _logger = logger;
        _listener = SocketTransportOptions.CreateDefaultBoundListenSocket(endPoint);
        try
        {
            _listener.Listen(_options.Backlog);
        }
        catch
        {
            _listener.Dispose();
            throw;
        }

        EndPoint = _listener.LocalEndPoint!;
    }

    public EndPoint EndPoint { get; }

    /// <returns>False if the port was closed.</returns>
    public async Task<bool> WaitForClientAsync(CancellationToken cancellationToken)
    {
        _first = await AcceptSocketAsync(cancellationToken);
        return _first is not null;
    }

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        var options = new SocketConnectionFactoryOptions { MaxReadBufferSize = KestrelListener.ReadBufferSize };
        _connections = new SocketConnectionContextFactory(options, _logger);
        return ValueTask.FromResult<IConnectionListener>(this);
    }

    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        while ((Interlocked.Exchange(ref _first, null) ?? await AcceptSocketAsync(cancellationToken)) is { } socket)
        {
            try
            {
                socket.NoDelay = true;
                return _connections!.Create(socket);
            }
            catch (SocketException)
            {
                // The client has already reset the connection.
                socket.Dispose();
            }
        }

        return null;
    }

    public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
    {
        _listener.Dispose();
        return ValueTask.CompletedTask;
    }

    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    public void Dispose()
    {
        _listener.Dispose();
        Interlocked.Exchange(ref _first, null)?.Dispose();
        Interlocked.Exchange(ref _connections, null)?.Dispose();
    }

    private async Task<Socket?> AcceptSocketAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                return await _listener.AcceptAsync(cancellationToken);
            }
            catch (Exception e)
                when (e
                        is ObjectDisposedException
                            or OperationCanceledException
                            or SocketException { SocketErrorCode: SocketError.OperationAborted }
                )
            {
                return null;
            }
            catch (SocketException)
            {
                // The client has reset the connection while it waited.
            }
        }
    }
}
