// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Guest;
using Swarm.Runtime.Internal;
using Reason = Swarm.Api.Ext.EgressRefusal.Types.Reason;

namespace Swarm.Runtime.Docker.Egress;

/// <summary>Relays one connection from a program: a CONNECT tunnel, or a single plain HTTP request. Neither side is trusted.</summary>
#pragma warning disable CA1001 // ServeAsync closes the socket, and the token source has no timer.
internal sealed class ProxyConnection(DomainProxy proxy, TaskConnection client)
{
    /// <summary>Limits the time from accepting a connection until it has been checked and connected.</summary>
    public static readonly TimeSpan SetupTimeout = TimeSpan.FromSeconds(60);

    /// <summary>Limits a server's silence after the program has finished sending, because the program may be gone.</summary>
    public static readonly TimeSpan HalfClosedTimeout = TimeSpan.FromMinutes(2);

    private const int SshPort = 22;

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _cut = new();
    private readonly TaskCompletionSource _disconnected = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ProxyReader _fromClient = new(client);
    private Destination? _target;
    private Socket? _socket;
    private TaskConnection? _server;
    private ProxyReader? _fromServer;
    private bool _isCounted;
    private bool _isTls;
    private bool _hasResponded;

    private ProxyHost Host => proxy.Host;

    /// <summary>Closes the connection. Completes when nothing more can reach the server.</summary>
    public async Task CutAsync()
    {
        await _cut.CancelAsync();
        await _disconnected.Task;
    }

    public async Task ServeAsync(CancellationToken stop)
    {
        await using CancellationTokenRegistration stopping = stop.Register(_cut.Cancel);
        try
        {
            if (await TryRelayAsync() is { } error)
            {
                if (error.Refusal is { } reason)
                {
                    proxy.Record(_target, reason);
                }

                if (!_hasResponded)
                {
                    await client.WriteAsync(_isTls ? ClientHello.AccessDenied : error.ToResponse(), _cut.Token);
                }
            }

            // Closing right away would discard what the guest has not yet passed on.
            await client.CompleteWritesAsync(_cut.Token);
            await (client is GuestTunnel tunnel ? tunnel.DrainAsync(_cut.Token) : _fromClient.CopyToEndAsync(Stream.Null, _cut.Token));
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The program is gone, or the connection was cut.
        }
        finally
        {
            await client.DisposeAsync();
        }
    }

    private async Task<ProxyException?> TryRelayAsync()
    {
        using var limit = new CancellationTokenSource(SetupTimeout, Host.Time);
        using var setup = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, _cut.Token);
        try
        {
            await RelayAsync(setup.Token);
            return null;
        }
        catch (ProxyException e)
        {
            return e;
        }
        catch (OperationCanceledException) when (!_cut.IsCancellationRequested)
        {
            return new ProxyException(HttpStatusCode.GatewayTimeout, $"the connection was not set up within {SetupTimeout.TotalSeconds} s");
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return _target is null ? null : ProxyException.Failed($"the connection to {_target} was closed");
        }
        finally
        {
            if (_cut.IsCancellationRequested)
            {
                // Resets the connection, so that the kernel doesn't go on sending what it has buffered.
                _socket?.Close(timeout: 0);
            }

            _server?.Close();
            if (_isCounted)
            {
                Host.Connections.Release();
            }

            _disconnected.SetResult();
        }
    }

    private async Task RelayAsync(CancellationToken setup)
    {
        var request = new ProxyRequest(await HttpHead.ReadAsync(_fromClient, setup), tunnel: null);
        _target = request.Destination;
        if (!request.IsConnect)
        {
            request.Check();

            // An upstream proxy may drop an upgrade, or go on reading requests after one.
            await ExchangeAsync(request, await ConnectAsync(_target, isTunnel: request.IsWebSocket, setup));
            return;
        }

        await ConnectAsync(_target, isTunnel: true, setup);
        await new HttpHead("HTTP/1.1 200 Connection established").WriteAsync(client, setup);

        // Many sites can share a server, so the program must ask it for the name that was checked. SSH has no such names.
        if (_target is { } target && target.Address is null && target.Port != SshPort)
        {
            _isTls = await _fromClient.PeekAsync(setup) == ClientHello.HandshakeRecord;
            if (!_isTls)
            {
                request = new ProxyRequest(await HttpHead.ReadAsync(_fromClient, setup), _target);
                request.Check();
                await ExchangeAsync(request, upstream: null);
                return;
            }

            ClientHello hello = await ClientHello.ReadAsync(_fromClient, setup);
            if (AllowedDomains.NormalizeName(hello.ServerName ?? "") != _target.Host)
            {
                throw ProxyException.Refused(Reason.NameMismatch, $"the TLS server name must be {_target.Host}");
            }

            await _server!.WriteAsync(hello.Records, setup);
        }

        _hasResponded = true;
        await PumpAsync(stop => _fromClient.CopyToEndAsync(_server!, stop), stop => _fromServer!.CopyToEndAsync(client, stop));
    }

    // Returns the upstream proxy if the connection leads there instead of to the server.
    private async Task<UpstreamProxy?> ConnectAsync(Destination target, bool isTunnel, CancellationToken stop)
    {
        // Some programs, such as Yarn, ignore NO_PROXY. A local address means the node only if the list has it.
        bool isOwn = target.IsLocal && !proxy.Allowed.Allows(target.Address ?? IPAddress.Loopback, target.Port);
        if (isOwn && await Host.ConnectToSandboxAsync(target.Port, stop) is { } own)
        {
            SetServer(own);
            return null;
        }

        proxy.Admit(this, target);
        UpstreamProxy? upstream = UpstreamProxy.Find(Host.GetUpstream(), target, isTunnel);

        // Many proxies filter by name, or are the only way to resolve one. But under "*", the name server may be the attacker's.
        bool isDelegated = upstream is not null && (target.Address is not null || proxy.Allowed.Mentions(target.Host));
        IPAddress[] addresses = await proxy.GetAddressesAsync(this, target, isDelegated, stop);
        _isCounted = await Host.Connections.WaitAsync(0, stop);
        if (!_isCounted)
        {
            throw new ProxyException(HttpStatusCode.ServiceUnavailable, "the node has too many open connections. Try again later");
        }

        IPEndPoint[] servers = [.. addresses.Select(address => new IPEndPoint(address, target.Port))];
        if (upstream is null)
        {
            await DialAsync(servers, target.ToString(), stop);
            return null;
        }

        await DialAsync([upstream.EndPoint], "the node's own proxy", stop);
        if (isDelegated && !isTunnel)
        {
            return upstream;
        }

        await OpenUpstreamTunnelAsync(upstream, isDelegated ? target.ToString() : servers[0].ToString(), stop);
        return null;
    }

    private async Task DialAsync(IEnumerable<EndPoint> endPoints, string name, CancellationToken stop)
    {
        SocketError error = SocketError.TimedOut;
        foreach (EndPoint endPoint in endPoints)
        {
            using var limit = new CancellationTokenSource(ConnectTimeout, Host.Time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, stop);
            try
            {
                _socket = await Host.ConnectAsync(endPoint, either.Token);
                SetServer(new SocketTaskConnection(new NetworkStream(_socket, ownsSocket: true)));
                return;
            }
            catch (Exception e) when (e is SocketException or NotSupportedException or OperationCanceledException)
            {
                stop.ThrowIfCancellationRequested();
                error = (e as SocketException)?.SocketErrorCode ?? error;
            }
        }

        throw ProxyException.Failed($"cannot connect to {name}: {error}");
    }

    private void SetServer(TaskConnection server)
    {
        _server = server;
        _fromServer = new ProxyReader(server);
    }

    private async Task OpenUpstreamTunnelAsync(UpstreamProxy upstream, string authority, CancellationToken stop)
    {
        var connect = new HttpHead($"CONNECT {authority} HTTP/1.1");
        connect.Set("Host", authority);
        upstream.Authorize(connect);
        await connect.WriteAsync(_server!, stop);
        (_, int status) = await ReadResponseAsync(stop);
        if (status is < 200 or > 299)
        {
            throw ProxyException.Failed($"the node's own proxy answered {status} for {_target}");
        }
    }

    private async Task<(HttpHead Head, int Status)> ReadResponseAsync(CancellationToken stop)
    {
        try
        {
            HttpHead head = await HttpHead.ReadAsync(_fromServer!, stop);
            return head.StartLine.Split(' ') is [_, string code, ..] && int.TryParse(code, CultureInfo.InvariantCulture, out int status)
                ? (head, status)
                : throw ProxyException.Invalid("it has no status code");
        }
        catch (ProxyException e)
        {
            throw ProxyException.Failed($"the response from {_target} is invalid: {e.Message}");
        }
    }

    private Task ExchangeAsync(ProxyRequest request, UpstreamProxy? upstream)
    {
        var upgraded = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        return PumpAsync(SendAsync, ReceiveAsync);

        async Task SendAsync(CancellationToken stop)
        {
            await request.ForwardAsync(_fromClient, _server!, upstream, stop);
            if (request.IsWebSocket)
            {
                // Fails if the program gives up on a silent server.
                await _fromClient.PeekAsync(stop);
            }

            bool isUpgraded = request.IsWebSocket && await upgraded.Task.WaitAsync(stop);
            await _fromClient.CopyToEndAsync(isUpgraded ? _server! : Stream.Null, stop);
        }

        async Task ReceiveAsync(CancellationToken stop)
        {
            (HttpHead head, int status) = await ReadResponseAsync(stop);
            while (status is < 200 and not 101)
            {
                await head.WriteAsync(client, stop);
                (head, status) = await ReadResponseAsync(stop);
            }

            if (upstream is not null && status == 407)
            {
                throw ProxyException.Failed($"the node's own proxy answered {status} for {_target}");
            }

            // A proxy's error page can quote the request, including the node's credentials.
            if (upstream is { HasCredentials: true } && status >= 400)
            {
                throw new ProxyException((HttpStatusCode)status, $"the node's own proxy answered {status} for {_target}");
            }

            upgraded.SetResult(status == 101);
            head.Remove("Keep-Alive", "Proxy-Connection");
            head.Set("Connection", status == 101 ? "Upgrade" : "close");
            _hasResponded = true;
            await head.WriteAsync(client, stop);
            await _fromServer!.CopyToEndAsync(client, stop);
        }
    }

    // Runs both directions, passing on a half-close. A failure in either one stops the other.
    private async Task PumpAsync(Func<CancellationToken, Task> send, Func<CancellationToken, Task> receive)
    {
        using var both = CancellationTokenSource.CreateLinkedTokenSource(_cut.Token);
        Task receiving = ReceiveAsync();
        Task sending = SendAsync();
        Task first = await Task.WhenAny(receiving, sending);
        if (!first.IsCompletedSuccessfully)
        {
            await both.CancelAsync();
        }

        await Task.WhenAll(receiving, sending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await first;

        async Task ReceiveAsync()
        {
            await receive(both.Token);
            await client.CompleteWritesAsync(both.Token);
        }

        async Task SendAsync()
        {
            try
            {
                await send(both.Token);
                await _server!.CompleteWritesAsync(both.Token);
            }
            catch (Exception e) when (e is IOException and not EndOfStreamException or SocketException)
            {
                // A server may respond and close without reading the whole request. If it was the program that failed, this fails too.
                await _fromClient.CopyToEndAsync(Stream.Null, both.Token);
            }

            for (long seen = -1; !receiving.IsCompleted; )
            {
                seen = seen == _fromServer!.Total ? throw new IOException("the server is silent") : _fromServer.Total;
                await receiving.WaitAsync(HalfClosedTimeout, Host.Time, both.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            await receiving;
        }
    }
}
