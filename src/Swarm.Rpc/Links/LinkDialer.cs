// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Tls;

namespace Swarm.Rpc.Links;

/// <summary>
/// Establishes a link by resolving the host name, connecting and performing the TLS handshake. Runs on the handshake poller.
/// </summary>
#pragma warning disable CA1001 // Stop closes the socket on the poller thread.
internal sealed class LinkDialer(ClientLink link, EndPoint endPoint, TlsDialer tls, TimeSpan timeout)
#pragma warning restore CA1001
{
    // The async DNS APIs depend on the thread pool.
    private static readonly BlockingWorkQueue Lookups = new("swarm-dns", maxThreads: 8, capacity: 1_000);

    private Socket? _socket;
    private PolledStream? _stream;
    private ITimer? _timer;
    private bool _isStopped;

    private static SocketPoller Poller => SocketPoller.Handshakes;

    /// <summary>Starts connecting. Thread-safe.</summary>
    public void Start()
    {
        // The timeout also covers waiting for the server's greeting.
        _timer = link.Mailbox.Time.CreateTimer(_ => link.Mailbox.Post(OnTimeout), null, timeout, Timeout.InfiniteTimeSpan);
        Poller.Post(() => _ = RunAsync());
    }

    /// <summary>Aborts the connection attempt unless it has already succeeded. Thread-safe.</summary>
    public void Stop() =>
        Poller.Post(() =>
        {
            _isStopped = true;
            _timer?.Dispose();
            _stream?.Dispose();
            if (_socket is { } socket)
            {
                Poller.Close(socket);
            }
        });

    private async Task RunAsync()
    {
        try
        {
            _stream = await ConnectAsync();
            SslStream secure = await tls.SecureAsync(_stream, LinkFrames.Protocol, CancellationToken.None);
            if (secure.NegotiatedApplicationProtocol == LinkFrames.Protocol)
            {
                _stream = new TlsWire(secure, _stream, link).TryStart()
                    ? null
                    : throw new IOException("it was closed during the handshake");
            }
            else
            {
                await secure.DisposeAsync();
                link.Mailbox.Post(link.Reject);
            }
        }
        catch (SwarmException) when (_stream is { IsDeclined: true })
        {
            link.Mailbox.Post(link.Reject);
            Stop();
        }
        catch (Exception e)
        {
            SwarmException reason = e switch
            {
                SwarmException known => known,
                SocketException failed => tls.Explain(failed),
                _ => new SwarmException(SwarmErrorCode.Unavailable, $"the connection was lost: {e.Message}", e),
            };
            link.Mailbox.Post(() => link.Close(reason));
            Stop();
        }
    }

    private void OnTimeout()
    {
        if (!link.IsAccepted)
        {
            link.Close(tls.CreateTimeoutError(null));
            Stop();
        }
    }

    private async Task<PolledStream> ConnectAsync()
    {
        IPEndPoint[] candidates = endPoint is DnsEndPoint name ? await ResolveAsync(name) : [(IPEndPoint)endPoint];
        var error = new SocketException((int)SocketError.HostNotFound);
        foreach (IPEndPoint candidate in candidates.TakeWhile(_ => !_isStopped))
        {
            try
            {
                _socket = new Socket(candidate.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { Blocking = false };
                await ConnectAsync(_socket, candidate);
                var stream = new PolledStream(_socket, Poller, link.Mailbox.Time);
                _socket = null;
                return stream;
            }
            catch (SocketException e)
            {
                _socket?.Dispose();
                error = e;
            }
        }

        throw error;
    }

    private static async Task ConnectAsync(Socket socket, IPEndPoint address)
    {
        try
        {
#pragma warning disable CA1849 // The socket does not block.
            socket.Connect(address);
#pragma warning restore CA1849
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.WouldBlock or SocketError.InProgress)
        {
            SocketError result = await Poller.WaitAsync(socket, SelectMode.SelectWrite)
                ? (SocketError)(int)socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!
                : SocketError.OperationAborted;
            if (result != SocketError.Success)
            {
                throw new SocketException((int)result);
            }
        }
    }

    private static Task<IPEndPoint[]> ResolveAsync(DnsEndPoint name)
    {
        var resolved = new TaskCompletionSource<IPEndPoint[]>();
        if (!Lookups.TryPost(Resolve))
        {
            resolved.SetException(new SocketException((int)SocketError.TryAgain));
        }

        return resolved.Task;

        void Resolve()
        {
            try
            {
                IPEndPoint[] found = [.. Dns.GetHostAddresses(name.Host).Select(address => new IPEndPoint(address, name.Port))];
                Poller.Post(() => resolved.SetResult(found));
            }
            catch (Exception e)
            {
                Poller.Post(() => resolved.SetException(e));
            }
        }
    }
}
