// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.ServiceDiscovery;

namespace Swarm.Gateway.Proxying;

/// <summary>
/// Opens connections to backends. A port on a node's loopback interface is reached directly from the same machine, and otherwise through a
/// tunnel. This class is thread-safe.
/// </summary>
/// <param name="find">Finds the endpoint behind an address, if a tunnel can reach it.</param>
internal sealed class BackendDialer(Func<DnsEndPoint, SwarmEndpoint?> find, TunnelDialer tunnels, TimeProvider time)
{
    /// <summary>How long a connection takes new requests. Relayed ones thus leave a manager that is stopping, and return to the direct path.</summary>
    public static readonly TimeSpan ConnectionLifetime = TimeSpan.FromSeconds(3);

    // Longer than the connect timeout, because an established connection may be carrying a long-lived stream.
    private static readonly TimeSpan DeadConnectionTimeout = TimeSpan.FromSeconds(10);

    // A firewall may drop the attempt to connect directly, so the tunnel doesn't wait for it to fail.
    private static readonly TimeSpan TunnelDelay = TimeSpan.FromMilliseconds(250);

    // A refusal may also mean that the node has exited. The request should then move on without waiting for the managers to search for it.
    private static readonly TimeSpan TunnelTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan AddressLifetime = TimeSpan.FromSeconds(10);

    private volatile OwnAddresses? _own;

    /// <summary>Opens one TCP connection.</summary>
    public static async Task<Stream> OpenSocketAsync(DnsEndPoint address, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(address, cancellationToken);
            return new MonitoredTcpStream(socket, DeadConnectionTimeout);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Gets ready for requests to these backends, and no others.</summary>
    public void Prepare(IReadOnlyCollection<SwarmEndpoint> backends)
    {
        tunnels.Prepare(backends);
        foreach (SwarmEndpoint backend in backends.Where(b => b.Port == 0 || !IsThisMachine(b.Host)))
        {
            tunnels.Probe(backend);
        }
    }

    /// <summary>Connects to a destination.</summary>
    /// <exception cref="SocketException">The direct connection failed.</exception>
    /// <exception cref="IOException">The tunnel failed.</exception>
    public async Task<Stream> OpenAsync(DnsEndPoint address, CancellationToken cancellationToken)
    {
        if (find(address) is not { } backend)
        {
            return await OpenSocketAsync(address, cancellationToken);
        }

        if (backend.Port == 0 || !IsThisMachine(backend.Host))
        {
            return await (
                backend.IsLoopbackOnly ? tunnels.OpenAsync(backend, cancellationToken) : RaceAsync(address, backend, cancellationToken)
            );
        }

        if (!backend.IsLoopbackOnly && await TryOpenSocketAsync(address, cancellationToken) is { } direct)
        {
            return direct;
        }

        // Another machine or container can have the same private address as this one.
        return await TryOpenSocketAsync(new DnsEndPoint("127.0.0.1", backend.Port), cancellationToken)
            ?? await OpenTunnelBrieflyAsync(backend, cancellationToken);
    }

    private static async Task<Stream?> TryOpenSocketAsync(DnsEndPoint address, CancellationToken cancellationToken)
    {
        try
        {
            return await OpenSocketAsync(address, cancellationToken);
        }
        catch (SocketException)
        {
            return null;
        }
    }

    private static HashSet<IPAddress> ReadOwnAddresses()
    {
        try
        {
            return
            [
                .. NetworkInterface
                    .GetAllNetworkInterfaces()
                    .SelectMany(static i => i.GetIPProperties().UnicastAddresses, static (_, a) => a.Address),
            ];
        }
        catch (Exception e) when (e is NetworkInformationException or PlatformNotSupportedException)
        {
            return [];
        }
    }

    // For a process that may listen on all addresses or only on loopback. A plain connection is faster.
    private async Task<Stream> RaceAsync(DnsEndPoint address, SwarmEndpoint backend, CancellationToken cancellationToken)
    {
        using var losers = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task<Stream> direct = OpenSocketAsync(address, losers.Token);
        await Task.WhenAny(direct, Task.Delay(TunnelDelay, time, losers.Token));
        Task<Stream>[] attempts = direct.IsCompletedSuccessfully ? [direct] : [direct, OpenTunnelBrieflyAsync(backend, losers.Token)];
        Stream? winner = await ConnectionRace.FindWinnerAsync(attempts, losers);

        // A process on loopback refuses every plain connection, so the cluster's error says more.
        return winner ?? await (attempts[^1].Exception?.InnerException?.InnerException is null ? direct : attempts[^1]);
    }

    private async Task<Stream> OpenTunnelBrieflyAsync(SwarmEndpoint backend, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(TunnelTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            return await tunnels.OpenAsync(backend, either.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw tunnels.Explain(backend, SwarmErrorCode.DeadlineExceeded, "the node is not responding");
        }
    }

    private bool IsThisMachine(string host)
    {
        if (!IPAddress.TryParse(host, out IPAddress? address))
        {
            return false;
        }

        OwnAddresses? own = _own;
        if (own is null || time.GetElapsedTime(own.ReadAt) > AddressLifetime)
        {
            own = new OwnAddresses(ReadOwnAddresses(), time.GetTimestamp());
            _own = own;
        }

        return IPAddress.IsLoopback(address) || own.Addresses.Contains(address);
    }

    private sealed record OwnAddresses(HashSet<IPAddress> Addresses, long ReadAt);
}
