// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;

namespace Swarm.Gateway.Serving;

/// <summary>Enforces header, connection and request limits.</summary>
internal sealed partial class GatewayServer
{
    private const int MaxHeaders = 500;

    // These limits are modeled on Caddy and Traefik.
    private void SetLimits(KestrelServerLimits limits)
    {
        limits.KeepAliveTimeout = options.IdleTimeout;
        limits.MaxRequestLineSize = options.MaxHeaderSize;
        limits.MaxRequestHeadersTotalSize = options.MaxHeaderSize;
        limits.Http2.MaxRequestHeaderFieldSize = options.MaxHeaderSize;
        limits.MaxRequestHeaderCount = MaxHeaders;
        limits.MaxRequestBodySize = null;

        // Streams can go idle in either direction. The quotas handle a client that hoards slow requests by aborting its oldest ones.
        limits.MinRequestBodyDataRate = null;
        limits.MinResponseDataRate = null;
    }

    private ConnectionDelegate LimitConnections(ConnectionDelegate next) =>
        async connection =>
        {
            EndPoint? peer = connection.RemoteEndPoint;
            using IDisposable place = _connections.Enter(peer, () => OnLimitReached(peer, connection.Abort));
            await next(connection);
        };

    private async Task LimitRequestsAsync(HttpContext context, RequestDelegate next)
    {
        // Kestrel reuses the context for the next request, so it must not be aborted after this method returns.
        using var excess = new CancellationTokenSource();
        await using CancellationTokenRegistration abort = excess.Token.Register(context.Abort);
        var client = new IPEndPoint(ClientHeaders.GetAddress(context) ?? IPAddress.Any, 0);
        using IDisposable place = _requests.Enter(client, () => OnLimitReached(client, excess.Cancel));
        await next(context);
    }

    private void OnLimitReached(EndPoint? peer, Action end)
    {
        long last = Volatile.Read(ref _limitLoggedAt);
        if (
            (last == 0 || time.GetElapsedTime(last) >= LimitLogInterval)
            && Interlocked.CompareExchange(ref _limitLoggedAt, time.GetTimestamp(), last) == last
        )
        {
            GatewayLog.LimitReached(
                loggers.CreateLogger<GatewayServer>(),
                options.EffectiveMaxConnections,
                $"{(peer as IPEndPoint)?.Address}"
            );
        }

        try
        {
            end();
        }
        catch (ObjectDisposedException)
        {
            // The connection or request has already completed.
        }
    }
}
