// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Core;

namespace Swarm.Gateway.Serving;

/// <summary>
/// A Kestrel transport for the gateway's listening sockets. Unlike the built-in transport, it can pause and leave sockets open for the next
/// process. It starts paused, with new connections queuing in the kernel, and is thread-safe once the ports are open.
/// </summary>
internal sealed class GatewayPorts(ISocketStore? store, ILogger logger) : IConnectionListenerFactory, IDisposable
{
    private const int KeepAliveSeconds = 30;

    private readonly Lock _lock = new();
    private readonly Dictionary<EndPoint, Listener> _listeners = [];
    private readonly SocketConnectionContextFactory _connections = new(new SocketConnectionFactoryOptions(), NullLogger.Instance);
    private TaskCompletionSource _resumed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private CancellationTokenSource _pause = new();
    private TaskCompletionSource? _unused;

    // The number of open connections plus pending accepts.
    private int _users;

    /// <summary>Gets whether any socket was inherited from the previous process.</summary>
    public bool AreInherited { get; private set; }

    /// <summary>Gets whether the sockets stay open for the next process.</summary>
    public bool AreKept => _listeners.Values.All(static l => l.IsKept);

    public bool IsPaused => !Volatile.Read(ref _resumed).Task.IsCompleted;

    /// <summary>Opens the ports. Each address is paired with its option name for error messages.</summary>
    /// <exception cref="SwarmException">An address cannot be used.</exception>
    public void Open(params (IPEndPoint Address, string Option)[] ports)
    {
        foreach ((IPEndPoint address, string option) in ports)
        {
            Socket? inherited = _listeners.ContainsKey(address) ? null : store?.Find(address);
            AreInherited |= inherited is not null;
            _listeners[address] = new Listener(this, address, inherited ?? Listen(address, option)) { IsKept = inherited is not null };
        }

        // Store the sockets only after all have opened, so that a failed start doesn't keep a port occupied.
        foreach (Listener listener in _listeners.Values.Where(static l => !l.IsKept))
        {
            try
            {
                store?.Add((IPEndPoint)listener.EndPoint, listener.Socket);
                listener.IsKept = store is not null;
            }
            catch (IOException e)
            {
                GatewayLog.PortHandoffFailed(logger, $"{listener.EndPoint}", e.Message);
            }
        }
    }

    /// <summary>Starts or resumes accepting connections.</summary>
    public void Resume()
    {
        lock (_lock)
        {
            if (_resumed.TrySetResult())
            {
                _pause = new CancellationTokenSource();
            }
        }
    }

    /// <summary>Stops accepting connections.</summary>
    /// <returns>A task that completes when all accepted connections have closed.</returns>
    public Task PauseAsync()
    {
        lock (_lock)
        {
            if (!IsPaused)
            {
                _resumed = new(TaskCreationOptions.RunContinuationsAsynchronously);
            }

            _unused = new(TaskCreationOptions.RunContinuationsAsynchronously);
            return _users == 0 ? Task.CompletedTask : Task.WhenAll(_pause.CancelAsync(), _unused.Task);
        }
    }

    /// <summary>Tracks when connections close. Must be the first connection middleware on each port.</summary>
    public ConnectionDelegate Track(ConnectionDelegate next) =>
        async connection =>
        {
            try
            {
                await next(connection);
            }
            finally
            {
                Leave();
            }
        };

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        ValueTask.FromResult<IConnectionListener>(_listeners[endpoint]);

    public void Dispose()
    {
        foreach (Listener listener in _listeners.Values)
        {
            listener.Close();
        }

        _connections.Dispose();
        _pause.Dispose();
    }

    private static Socket Listen(IPEndPoint address, string option)
    {
        Socket? socket = null;
        try
        {
            bool needsIPv4 = address.Address.Equals(IPAddress.IPv6Any) && !Socket.OSSupportsIPv6;
            socket = SocketTransportOptions.CreateDefaultBoundListenSocket(
                needsIPv4 ? new IPEndPoint(IPAddress.Any, address.Port) : address
            );

            // Accepted sockets inherit these options. Without keep-alives, an idle stream to a dead client would stay open forever.
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, KeepAliveSeconds);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, KeepAliveSeconds);
            socket.Listen();
            return socket;
        }
        catch (SocketException e)
        {
            socket?.Dispose();
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the gateway cannot listen on {address}: {e.Message}. "
                    + (e.SocketErrorCode == SocketError.AccessDenied ? "Run as root" : "Stop the process that is using the port")
                    + $", or set another address with {option} IP:PORT (in C#: SwarmGatewayOptions)",
                e
            );
        }
    }

    // Returns null if the ports were paused or the client has already disconnected.
    private async ValueTask<ConnectionContext?> TryAcceptAsync(Socket listener, CancellationToken closed)
    {
        await Volatile.Read(ref _resumed).Task.WaitAsync(closed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        CancellationToken paused;
        lock (_lock)
        {
            if (IsPaused || closed.IsCancellationRequested)
            {
                return null;
            }

            _users++;
            paused = _pause.Token;
        }

        Socket? accepted = null;
        try
        {
            using var end = CancellationTokenSource.CreateLinkedTokenSource(paused, closed);
            accepted = await listener.AcceptAsync(end.Token);
            accepted.NoDelay = true;
            return _connections.Create(accepted);
        }
        catch (Exception e) when (e is OperationCanceledException or SocketException or ObjectDisposedException)
        {
            accepted?.Dispose();
            Leave();
            return null;
        }
    }

    private void Leave()
    {
        lock (_lock)
        {
            _users--;
            if (_users == 0)
            {
                _unused?.TrySetResult();
            }
        }
    }

    private sealed class Listener(GatewayPorts ports, IPEndPoint address, Socket socket) : IConnectionListener
    {
        private readonly CancellationTokenSource _closed = new();

        public EndPoint EndPoint => address;

        public Socket Socket => socket;

        public bool IsKept { get; set; }

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            ConnectionContext? connection = null;
            while (connection is null && !_closed.IsCancellationRequested)
            {
                connection = await ports.TryAcceptAsync(socket, _closed.Token);
            }

            return connection;
        }

        public void Close()
        {
            _closed.Cancel();
            if (!IsKept)
            {
                socket.Dispose();
            }
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => DisposeAsync();

        public ValueTask DisposeAsync()
        {
            Close();
            return ValueTask.CompletedTask;
        }
    }
}
