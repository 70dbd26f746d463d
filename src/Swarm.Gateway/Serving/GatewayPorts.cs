// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Core;
using Swarm.Unix.Internal;

namespace Swarm.Gateway.Serving;

/// <summary>
/// The listening sockets of a gateway, as a transport of Kestrel. Kestrel's own transport cannot pause, and ends a socket also for the next
/// process. The ports are paused at first: new connections wait in the kernel. Thread-safe after the ports are open.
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

    // The open connections, and the calls that can accept one.
    private int _users;

    /// <summary>Gets whether the previous process has left a socket.</summary>
    public bool AreInherited { get; private set; }

    /// <summary>Gets whether the sockets stay open for the next process.</summary>
    public bool AreKept => _listeners.Values.All(static l => l.IsKept);

    public bool IsPaused => !Volatile.Read(ref _resumed).Task.IsCompleted;

    /// <summary>Opens the ports. Each address has the name of its option, for errors.</summary>
    /// <exception cref="SwarmException">An address cannot be used.</exception>
    public void Open(params (IPEndPoint Address, string Option)[] ports)
    {
        foreach ((IPEndPoint address, string option) in ports)
        {
            Socket? inherited = _listeners.ContainsKey(address) ? null : store?.Find(address);
            AreInherited |= inherited is not null;
            _listeners[address] = new Listener(this, address, inherited ?? Listen(address, option)) { IsKept = inherited is not null };
        }

        // A gateway that cannot open its second port must not block the first one.
        foreach (Listener listener in _listeners.Values.Where(static l => !l.IsKept))
        {
            try
            {
                store?.Add((IPEndPoint)listener.EndPoint, listener.Socket);
                listener.IsKept = store is not null;
            }
            catch (IOException e)
            {
                GatewayLog.PortNotKept(logger, $"{listener.EndPoint}", e.Message);
            }
        }
    }

    /// <summary>Accepts connections.</summary>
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

    /// <summary>Accepts no more connections.</summary>
    /// <returns>Completes when all accepted connections are closed.</returns>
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

    /// <summary>Notices the end of each connection. It must be the first middleware of a port.</summary>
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

            // Connections have the options of the socket that has accepted them. Without these, a silent stream to a lost client never ends.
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
                $"the gateway cannot listen at {address}: {e.Message}. "
                    + (e.SocketErrorCode == SocketError.AccessDenied ? "Run as root" : "Stop the program that uses the port")
                    + $", or set another address with {option} IP:PORT (in C#: SwarmGatewayOptions)",
                e
            );
        }
    }

    // Returns null after a pause, and if the client has already left.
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
