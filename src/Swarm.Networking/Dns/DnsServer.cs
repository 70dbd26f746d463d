// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace Swarm.Networking.Dns;

/// <summary>
/// A lightweight DNS server for tasks. It answers queries for its <see cref="Zone"/> without allocating and forwards the rest upstream. It
/// listens on UDP and TCP from construction until disposal. This type is thread-safe.
/// </summary>
public sealed class DnsServer : IAsyncDisposable
{
    private const int ListenBacklog = 128;
    private const int MaxHeldQueries = 64;

    // Two seconds in total, which is well within the timeouts of common resolvers.
    private const int MaxHoldChecks = 100;
    private const string NotBound = "The socket is not bound. Create the sockets with DnsServer.Listen.";
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan HoldInterval = TimeSpan.FromMilliseconds(20);
    private readonly Socket _udp;
    private readonly Socket _tcp;
    private readonly DnsServerState _responder;
    private readonly DnsTcpServer _tcpServer;
    private int _isDisposed;
    private int _heldQueries;

    /// <summary>Starts a server on a pair of bound sockets. See <see cref="Listen(IPEndPoint)"/>.</summary>
    /// <param name="udp">A UDP socket bound to a specific address, so that responses come from the address that was queried.</param>
    /// <param name="tcp">A listening TCP socket. The server takes ownership of both sockets.</param>
    /// <param name="zone">The names that the server resolves locally.</param>
    /// <param name="options">The server options, which must not be modified afterward.</param>
    /// <exception cref="ArgumentException">An option is out of range, or a socket is not bound.</exception>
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

        // Clear the synchronization context so that the server loops don't run on the caller's mailbox.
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

    /// <summary>Gets or sets the names that the server resolves locally. The zone can be replaced atomically at any time.</summary>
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
    /// Gets or sets per-client zones, keyed by client address. Unlisted clients use <see cref="Zone"/>. The map is empty by default and can
    /// be replaced at any time.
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
    /// Gets or sets the servers that resolve names outside the zone. The list defaults to <see cref="DnsServerOptions.Upstreams"/> and can
    /// be replaced at any time.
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

    /// <summary>Gets the local UDP endpoint.</summary>
    public IPEndPoint UdpEndPoint { get; }

    /// <summary>Gets the local TCP endpoint.</summary>
    public IPEndPoint TcpEndPoint { get; }

    /// <summary>The number of queries and errors since the server was created.</summary>
    internal DnsStatistics Statistics => _responder.Counters.Read();

    /// <summary>
    /// Gets the most recent socket error, including upstream failures, or null if there has been none. Errors do not stop the server.
    /// </summary>
    public Exception? LastError => _responder.Counters.LastError;

    /// <summary>
    /// Creates a server's UDP and TCP sockets. To listen in another network namespace, call this method inside
    /// <c>NetworkNamespace.Run</c> but construct the server outside it, or thread pool threads may be left in that namespace.
    /// </summary>
    /// <param name="endPoint">
    /// The specific address and port to bind to. With port 0, each socket is assigned a free port independently.
    /// </param>
    /// <returns>The sockets.</returns>
    /// <exception cref="SocketException">The address does not exist on this machine, or the port is in use.</exception>
    public static (Socket Udp, Socket Tcp) Listen(IPEndPoint endPoint)
    {
        ArgumentNullException.ThrowIfNull(endPoint);
        return Listen(endPoint, sharesPort: false);
    }

    /// <param name="endPoint">The address and port to bind to.</param>
    /// <param name="sharesPort">Whether a successor that runs as the same user can listen on the port before this server stops.</param>
    internal static (Socket Udp, Socket Tcp) Listen(IPEndPoint endPoint, bool sharesPort)
    {
        var udp = new Socket(endPoint.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        var tcp = new Socket(endPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (sharesPort)
            {
                // Unlike SO_REUSEADDR, which the portable option also sets, this doesn't let other users bind the port.
                const int SocketLevel = 1;
                const int ReusePort = 15;
                udp.SetRawSocketOption(SocketLevel, ReusePort, BitConverter.GetBytes(1));
                tcp.SetRawSocketOption(SocketLevel, ReusePort, BitConverter.GetBytes(1));
            }

            udp.Bind(endPoint);
            tcp.Bind(endPoint);
            tcp.Listen(ListenBacklog);
            return (udp, tcp);
        }
        catch
        {
            udp.Dispose();
            tcp.Dispose();
            throw;
        }
    }

    /// <summary>Describes the server for a process that inherits its sockets.</summary>
    internal DnsTableEntry Describe(IPAddress? forwardingAddress) =>
        new((int)_udp.Handle, (int)_tcp.Handle, _responder.Options.MaxUdpBytes, Zone, ClientZones, Upstreams, forwardingAddress);

    /// <summary>Leaves new UDP queries to the other servers that share the port. Those already received are still answered.</summary>
    /// <remarks>The kernel gives a connected socket only its peer's packets.</remarks>
    internal void StopReceiving() => _udp.Connect(UdpEndPoint);

    /// <summary>Cancels in-flight queries and closes the sockets.</summary>
    /// <returns>A task that completes when the server has stopped.</returns>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 0)
        {
            _responder.Cancel();

            // .NET shuts down a socket that is closed during an operation, which would also break it for a process that shares it.
            await _responder.WaitAsync();
            _udp.Dispose();
            _tcp.Dispose();
            _tcpServer.Dispose();
            _responder.Dispose();
        }
    }

    private async Task ServeAsync()
    {
        await Task.Yield();

        // Socket I/O keeps these buffers pinned almost constantly, so allocate them on the pinned object heap, where they don't get in the
        // GC's way.
        byte[] query = GC.AllocateUninitializedArray<byte>(DnsResponseWriter.MaxQueryBytes, pinned: true);
        byte[] response = GC.AllocateUninitializedArray<byte>(_responder.Options.MaxUdpBytes, pinned: true);
        var client = new SocketAddress(_udp.AddressFamily);
        for (bool hasFailed = false; ; )
        {
            try
            {
                if (hasFailed)
                {
                    // Back off to avoid spinning on a persistent error.
                    await Task.Delay(RetryDelay, _responder.Options.Time, _responder.Stop);
                }

                hasFailed = true;
                int received = await _udp.ReceiveFromAsync(query, SocketFlags.None, client, _responder.Stop);
                Respond(query.AsSpan(0, received), response, client, canHold: Volatile.Read(ref _heldQueries) < MaxHeldQueries);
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

    private DnsZone GetZone(SocketAddress client) => _responder.ClientZones.Find(client) ?? _responder.Zone;

    private void Respond(ReadOnlySpan<byte> query, Span<byte> response, SocketAddress client, bool canHold)
    {
        DnsZone zone = GetZone(client);
        DnsResult result = _responder.WriteResponse(zone, query, response, isStream: false, out int length);
        if (result == DnsResult.Answered)
        {
            Send(response[..length], client);
        }
        else if (result == DnsResult.NotInZone)
        {
            var copy = new SocketAddress(client.Family, client.Size);
            client.Buffer.Span[..client.Size].CopyTo(copy.Buffer.Span);
            _responder.BeginOperation();
            if (canHold && zone.IsIncomplete)
            {
                _ = HoldAsync(query.ToArray(), copy);
                return;
            }

            var exchange = new DnsExchange(isStream: false);
            exchange.SetQuery(query);
            _ = ForwardAsync(exchange, copy);
        }
    }

    private async Task HoldAsync(byte[] query, SocketAddress client)
    {
        Interlocked.Increment(ref _heldQueries);
        try
        {
            for (int check = 0; check < MaxHoldChecks && GetZone(client).IsIncomplete; check++)
            {
                await Task.Delay(HoldInterval, _responder.Options.Time, _responder.Stop);
            }

            Respond(query, new byte[_responder.Options.MaxUdpBytes], client, canHold: false);
        }
        catch (Exception) when (_responder.Stop.IsCancellationRequested)
        {
            // The server is shutting down, so drop the query.
        }
        finally
        {
            Interlocked.Decrement(ref _heldQueries);
            _responder.EndOperation();
        }
    }

    private async Task ForwardAsync(DnsExchange exchange, SocketAddress client)
    {
        try
        {
            // For both IPv4 and IPv6, the port follows the address family, in network byte order.
            await _responder.ForwardAsync(exchange, BinaryPrimitives.ReadUInt16BigEndian(client.Buffer.Span[2..]));
            Send(exchange.Response.Span, client);
        }
        catch (Exception) when (_responder.Stop.IsCancellationRequested)
        {
            // The server is shutting down, so drop the query.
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

    // Record errors without throwing, so that one unreachable client doesn't affect the others.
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
