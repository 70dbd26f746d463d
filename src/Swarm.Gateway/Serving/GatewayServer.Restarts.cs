// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Google.Protobuf;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Gateway.Proxying;

namespace Swarm.Gateway.Serving;

/// <summary>Handles graceful shutdown, and restores saved routes and certificates at startup.</summary>
internal sealed partial class GatewayServer
{
    // Gives accepted connections time to send their requests, and short requests time to finish.
    private static readonly TimeSpan PauseTime = TimeSpan.FromSeconds(2);

    // How long the remaining requests have to finish after the gateway stops accepting connections.
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(3);

    // How long to wait for state before serving the error page. It may never arrive, for example on a locked manager.
    private static readonly TimeSpan MaxStartPause = TimeSpan.FromSeconds(30);

    // How long to wait for the leader before using saved routes. After a long outage, a saved task's port may belong to another service.
    private static readonly TimeSpan LeaderWaitTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan SaveInterval = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<Task, bool> _running = new();

    private async Task TrackRequestAsync(HttpContext context, RequestDelegate next)
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _running[ended.Task] = true;
        try
        {
            if (_ports.IsPaused)
            {
                // Announce the close in the response, so that the client doesn't send another request on a closing connection.
                context.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
            }

            await next(context);
        }
        finally
        {
            _running.TryRemove(ended.Task, out _);
            ended.SetResult();
        }
    }

    // The next process can't start until this one exits, so keep serving new clients while slow requests drain.
    private async Task WaitForRequestsAsync(CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(options.StopTimeout, time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        while (true)
        {
            await Task.WhenAll(_running.Keys).WaitAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!_ports.AreKept)
            {
                return;
            }

            await _ports.PauseAsync().WaitAsync(PauseTime, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_running.IsEmpty || limit.IsCancellationRequested)
            {
                return;
            }

            _ports.Resume();
        }
    }

    private void ReportAbortedRequests()
    {
        if (_running.Count is > 0 and var count)
        {
            GatewayLog.RequestsAborted(loggers.CreateLogger<GatewayServer>(), count, GoDuration.Describe(options.StopTimeout));
        }
    }

    // Wait for state first, so that clients that queued during a restart don't get the error page.
    private async Task AcceptWhenReadyAsync(CancellationToken stopping)
    {
        if (_ports.AreInherited)
        {
            await WaitForStateAsync(MaxStartPause, stopping);
        }

        if (!stopping.IsCancellationRequested)
        {
            _ports.Resume();
        }
    }

    private async Task WaitForStateAsync(TimeSpan limit, CancellationToken stop) =>
        await Task.WhenAll(_certificates.Loaded, _routesLoaded)
            .WaitAsync(limit, time, stop)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task PersistStateAsync(GatewayConfigProvider routes, CancellationToken stop)
    {
        if (storage is null || await WaitForKeyAsync(storage, stop) is not { } key)
        {
            return;
        }

        var file = new GatewayStateFile(storage, loggers.CreateLogger<GatewayServer>());
        if (file.Read(key) is { } saved)
        {
            await WaitForStateAsync(_ports.AreInherited ? TimeSpan.Zero : LeaderWaitTimeout, stop);
            traffic.Restore(saved.ScaledToZero);
            _certificates.Restore(saved.Certificates);
            routes.Restore(saved.Routes);
        }

        bool isLast = false;
        while (!isLast)
        {
            await Task.Delay(SaveInterval, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            isLast = stop.IsCancellationRequested;
            if (_certificates.IsDenied)
            {
                file.Write(null);
            }
            else if (_certificates.Saved is { } certificates && routes.Saved is { } published)
            {
                file.Write(new GatewayState(certificates, published, traffic.ScaledToZero));
            }
        }
    }

    // Poll for the key, which is available long before the node finishes starting.
    private async Task<ByteString?> WaitForKeyAsync(GatewayStorage node, CancellationToken stop)
    {
        var delay = new ExponentialBackoff(time, TimeSpan.FromMilliseconds(10), TimeSpan.FromMilliseconds(200));
        while (node.GetNodeKey() is null && !stop.IsCancellationRequested)
        {
            await Task.Delay(delay.Next(), time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return node.GetNodeKey();
    }
}
