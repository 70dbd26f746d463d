// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace Swarm.Networking.Dns;

/// <summary>
/// A small DNS server for tasks. It responds to queries for names in its <see cref="Zone"/> without allocating memory, and forwards all
/// other queries to upstream servers. It listens on UDP and TCP from its creation until it is disposed. Thread-safe.
/// </summary>
public sealed class DnsServer : IAsyncDisposable
{
    private const int ConnectionsWaiting = 128;
    private const string NotBound = "The socket is not bound. Create the sockets with DnsServer.Listen.";
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);
    private readonly Socket _udp;
    private readonly Socket _tcp;
    private readonly DnsServerState _responder;
    private readonly DnsTcpServer _tcpServer;
    private int _isDisposed;

    /// <summary>Creates a server that uses two bound sockets. See <see cref="Listen"/>.</summary>
    /// <param name="udp">A UDP socket, bound to one address. A response must come from the address that received the query.</param>
    /// <param name="tcp">A listening TCP socket. The server disposes both sockets.</param>
    /// <param name="zone">The names that the server knows itself.</param>
    /// <param name="options">The options. Do not change them afterwards.</param>
    /// <exception cref="ArgumentException">An option is out of its range, or a socket is not bound.</exception>
    public DnsServer(Socket udp, Socket tcp, DnsZone zone, DnsServerOptions options)
    {
        ArgumentNullException.ThrowIfNull(udp);
        ArgumentNullException.ThrowIfNull(tcp);
        ArgumentNullException.ThrowIfNull(zone);
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        _udp = udp;
        _tcp = tcp;
        UdpEndPoint = udp.LocalEndPoint as IPEndPoint ?? throw new ArgumentException(NotBound, nameof(udp));
        TcpEndPoint = tcp.LocalEndPoint as IPEndPoint ?? throw new ArgumentException(NotBound, nameof(tcp));
        _responder = new DnsServerState(zone, options);
        _tcpServer = new DnsTcpServer(tcp, _responder);

        // If the caller runs in a mailbox, the tasks of the server must not run there. So the synchronization context is removed.
        SynchronizationContext? callerContext = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            _responder.BeginOperation();
            _ = _tcpServer.AcceptAsync();
            _responder.BeginOperation();
            _ = ServeAsync();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(callerContext);
        }
    }

    /// <summary>
    /// The names that the server knows itself. Can be replaced at any time. Each query sees either the old or the new zone.
    /// </summary>
    public DnsZone Zone
    {
        get => _responder.Zone;
        set
        {
            ArgumentNullException.ThrowIfNull(value);
            _responder.Zone = value;
        }
    }

    /// <summary>
    /// The names for clients with these addresses. All other clients get <see cref="Zone"/>. Can be replaced at any time. Default: empty.
    /// </summary>
    public IReadOnlyDictionary<IPAddress, DnsZone> ClientZones
    {
        get => _responder.ClientZones.Zones;
        set
        {
            ArgumentNullException.ThrowIfNull(value);
            _responder.ClientZones = new DnsClientZones(value);
        }
    }

    /// <summary>
    /// The servers for names that are not in the zone. Can be replaced at any time. The initial value is
    /// <see cref="DnsServerOptions.Upstreams"/>.
    /// </summary>
    public IReadOnlyList<IPEndPoint> Upstreams
    {
        get => _responder.Upstreams;
        set
        {
            ArgumentNullException.ThrowIfNull(value);
            _responder.Upstreams = value;
        }
    }

    /// <summary>The address and port for UDP.</summary>
    public IPEndPoint UdpEndPoint { get; }

    /// <summary>The address and port for TCP.</summary>
    public IPEndPoint TcpEndPoint { get; }

    /// <summary>The number of queries and errors since the server was created.</summary>
    internal DnsStatistics Statistics => _responder.Counters.Read();

    /// <summary>
    /// The last error of a socket, including connections to upstream servers. Null if there was no error. The server continues after
    /// errors.
    /// </summary>
    public Exception? LastError => _responder.Counters.LastError;

    /// <summary>
    /// Creates the two sockets of a server. For another network namespace, call only this method inside
    /// <see cref="NetworkNamespace.Run{T}"/>. Create the server outside. Otherwise threads of the thread pool could stay in that namespace.
    /// </summary>
    /// <param name="endPoint">One address and the port. If the port is 0, each socket gets its own free port.</param>
    /// <returns>The sockets.</returns>
    /// <exception cref="SocketException">The address does not exist on this machine, or the port is in use.</exception>
    public static (Socket Udp, Socket Tcp) Listen(IPEndPoint endPoint)
    {
        ArgumentNullException.ThrowIfNull(endPoint);
        var udp = new Socket(endPoint.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        var tcp = new Socket(endPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            udp.Bind(endPoint);
            tcp.Bind(endPoint);
            tcp.Listen(ConnectionsWaiting);
            return (udp, tcp);
        }
        catch
        {
            udp.Dispose();
            tcp.Dispose();
            throw;
        }
    }

    /// <summary>Stops the server: closes the sockets and waits for all queries in progress.</summary>
    /// <returns>A task that completes when the server has stopped.</returns>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 0)
        {
            _responder.Cancel();
            _udp.Dispose();
            _tcp.Dispose();
            await _responder.WaitAsync();
            _tcpServer.Dispose();
            _responder.Dispose();
        }
    }

    private async Task ServeAsync()
    {
        await Task.Yield();

        // The kernel can write into these arrays at any time while the loop waits, so they are pinned almost always. On the pinned heap,
        // they do not hinder the garbage collector.
        byte[] query = GC.AllocateUninitializedArray<byte>(DnsResponseWriter.MaxQueryBytes, pinned: true);
        byte[] response = GC.AllocateUninitializedArray<byte>(_responder.Options.MaxUdpBytes, pinned: true);
        var client = new SocketAddress(_udp.AddressFamily);
        for (bool hasFailed = false; ; )
        {
            try
            {
                if (hasFailed)
                {
                    // An immediate retry would probably fail again and use much CPU.
                    await Task.Delay(Pause, _responder.Options.Time, _responder.Stop);
                }

                hasFailed = true;
                int received = await _udp.ReceiveFromAsync(query, SocketFlags.None, client);
                Respond(query.AsSpan(0, received), response, client);
                hasFailed = false;
            }
            catch (Exception) when (_responder.Stop.IsCancellationRequested)
            {
                break;
            }
            catch (Exception e)
            {
                _responder.Counters.Error(e);
            }
        }

        _responder.EndOperation();
    }

    private void Respond(ReadOnlySpan<byte> query, Span<byte> response, SocketAddress client)
    {
        DnsZone zone = _responder.ClientZones.Find(client) ?? _responder.Zone;
        DnsResult result = _responder.WriteResponse(zone, query, response, isStream: false, out int length);
        if (result == DnsResult.Answered)
        {
            Send(response[..length], client);
        }
        else if (result == DnsResult.NotInZone)
        {
            var exchange = new DnsExchange(isStream: false);
            exchange.SetQuery(query);
            var copy = new SocketAddress(client.Family, client.Size);
            client.Buffer.Span[..client.Size].CopyTo(copy.Buffer.Span);
            _responder.BeginOperation();
            _ = ForwardAsync(exchange, copy);
        }
    }

    private async Task ForwardAsync(DnsExchange exchange, SocketAddress client)
    {
        try
        {
            // The port follows the address family, in network byte order. This is the same for IPv4 and IPv6.
            await _responder.ForwardAsync(exchange, BinaryPrimitives.ReadUInt16BigEndian(client.Buffer.Span[2..]));
            Send(exchange.Response.Span, client);
        }
        catch (Exception) when (_responder.Stop.IsCancellationRequested)
        {
            // The server stops, so the client gets no response.
        }
        catch (Exception e)
        {
            _responder.Counters.Error(e);
        }
        finally
        {
            exchange.Dispose();
            _responder.EndOperation();
        }
    }

    // If one client cannot be reached, the server must still respond to the others. So errors are only counted.
    private void Send(ReadOnlySpan<byte> response, SocketAddress client)
    {
        try
        {
            _udp.SendTo(response, SocketFlags.None, client);
        }
        catch (SocketException e)
        {
            _responder.Counters.Error(e);
        }
    }
}
