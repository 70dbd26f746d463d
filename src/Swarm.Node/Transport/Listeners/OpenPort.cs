// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;

namespace Swarm.Hosting;

/// <summary>
/// A listening port that is opened before its web server starts. It also acts as that server's transport, supplying the connections that do
/// not use the link protocol.
/// </summary>
internal sealed class OpenPort : IConnectionListenerFactory, IConnectionListener, IDisposable
{
    private readonly Channel<Accepted> _accepted = Channel.CreateUnbounded<Accepted>();
    private readonly ILogger _logger;
    private SocketConnectionContextFactory? _connections;

    /// <exception cref="SocketException">The port cannot be opened.</exception>
    public OpenPort(IPEndPoint endPoint, ILogger logger)
    {
        _logger = logger;
        Socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endPoint);
        try
        {
            Socket.Listen(new SocketTransportOptions().Backlog);
        }
        catch
        {
            Socket.Dispose();
            throw;
        }

        EndPoint = Socket.LocalEndPoint!;
    }

    /// <summary>Gets the listening socket. <c>LinkListener</c> is responsible for accepting connections and closing it.</summary>
    public Socket Socket { get; }

    public EndPoint EndPoint { get; }

    /// <summary>Queues a connection for the web server. Thread-safe.</summary>
    /// <param name="socket">The connection.</param>
    /// <param name="place">
    /// The connection's quota slot, which limits the number of open sockets in the queue, for example during thread pool starvation.
    /// Evicted sockets are closed but remain queued.
    /// </param>
    /// <param name="slot">The connection's handshake slot, which becomes one of its features.</param>
    public void Add(Socket socket, IDisposable place, HandshakeSlot slot)
    {
        if (!_accepted.Writer.TryWrite(new Accepted(socket, place, slot)))
        {
            socket.Dispose();
            place.Dispose();
        }
    }

    /// <returns>False if the port was closed.</returns>
    public async Task<bool> WaitForClientAsync() => await _accepted.Reader.WaitToReadAsync();

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        var options = new SocketConnectionFactoryOptions { MaxReadBufferSize = KestrelListener.ReadBufferSize };
        _connections = new SocketConnectionContextFactory(options, _logger);
        return ValueTask.FromResult<IConnectionListener>(this);
    }

    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        await foreach ((Socket socket, IDisposable place, HandshakeSlot slot) in _accepted.Reader.ReadAllAsync(cancellationToken))
        {
            place.Dispose();
            try
            {
                socket.NoDelay = true;
                ConnectionContext connection = _connections!.Create(socket);
                connection.Features.Set(slot);
                return connection;
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                // The client reset the connection, or it was evicted from the queue.
                socket.Dispose();
            }
        }

        return null;
    }

    public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
    {
        Close();
        return ValueTask.CompletedTask;
    }

    /// <summary>Rejects all queued and future connections.</summary>
    public void Close()
    {
        _accepted.Writer.TryComplete();
        while (_accepted.Reader.TryRead(out Accepted waiting))
        {
            waiting.Socket.Dispose();
            waiting.Place.Dispose();
        }
    }

    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    public void Dispose()
    {
        Close();
        Interlocked.Exchange(ref _connections, null)?.Dispose();
    }

    private readonly record struct Accepted(Socket Socket, IDisposable Place, HandshakeSlot Slot);
}
