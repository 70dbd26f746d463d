// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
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
        var accepted = new Accepted(socket, place, slot);
        if (!_accepted.Writer.TryWrite(accepted))
        {
            accepted.Drop();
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
                connection.Features.Set<IMemoryPoolFeature>(NonEmptyPool.Instance);
                return connection;
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                // The client reset the connection, or it was evicted from the queue.
                socket.Dispose();
                slot.Dispose();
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
            waiting.Drop();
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

    // After a client resets a call, Kestrel discards the response by writing it to a buffer that it rents with a size hint of 0. The shared
    // pool returns an empty buffer for that, which makes the serializer throw.
    private sealed class NonEmptyPool : MemoryPool<byte>, IMemoryPoolFeature
    {
        public static readonly NonEmptyPool Instance = new();

        public MemoryPool<byte> MemoryPool => this;

        public override int MaxBufferSize => Shared.MaxBufferSize;

        public override IMemoryOwner<byte> Rent(int minBufferSize = -1) => Shared.Rent(minBufferSize == 0 ? -1 : minBufferSize);

        protected override void Dispose(bool disposing) { }
    }

    private readonly record struct Accepted(Socket Socket, IDisposable Place, HandshakeSlot Slot)
    {
        public void Drop()
        {
            Socket.Dispose();
            Place.Dispose();
            Slot.Dispose();
        }
    }
}
