// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Gateway.Proxying;
using Swarm.Gateway.Publishing;
using Yarp.ReverseProxy.Forwarder;
using Yarp.ReverseProxy.Model;

namespace Swarm.Gateway.Serving;

/// <summary>
/// Dispatches requests to tasks. It counts requests for autoscaling, holds them while a service scales up from zero, and retries on another
/// task after a connection failure. This class is thread-safe.
/// </summary>
internal sealed class GatewayTraffic(TimeProvider time) : ITrafficSource
{
    /// <summary>The maximum time that a request waits for a task.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(1);

    private const int MaxWaiting = 10_000;
    private const int MaxFailedTasks = 3;

    // Saved routes may point to tasks that have since stopped. The leader usually sends current routes within this time.
    private static readonly TimeSpan _restoreTime = TimeSpan.FromSeconds(10);

    private static readonly string Page = """
        <!doctype html>
        <html lang="en">
        <meta charset="utf-8"><meta name="viewport" content="width=device-width"><meta name="color-scheme" content="light dark">
        <meta http-equiv="refresh" content="5"><title>Not available</title>
        <body style="font-family: system-ui, sans-serif; text-align: center; margin: 20vh 1em">
        <h1>This site is temporarily unavailable</h1>
        <p>This page will reload automatically every few seconds.</p>

        """.ReplaceLineEndings("\n");

    private readonly Lock _lock = new();
    private readonly Dictionary<string, Clients> _clients = new(StringComparer.Ordinal);
    private ReachableTasks _reachable = new(time, new TaskConnector(time, BackendDialer.OpenSocketAsync));
    private Dictionary<string, ScaledService> _scaled = [];
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Action? _onClientWaiting;
    private volatile string[] _scaledToZero = [];
    private bool _hasMeasured;
    private long? _restoredAt;

    /// <summary>Gets the IDs of the services that can scale to zero, for <see cref="Restore"/>.</summary>
    public string[] ScaledToZero => _scaledToZero;

    /// <summary>Writes the 503 page shown when no task is available.</summary>
    public static Task WritePageAsync(HttpContext context)
    {
        HttpResponse response = context.Response;
        response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        response.ContentType = "text/html; charset=utf-8";
        response.Headers.RetryAfter = "5";
        response.Headers.CacheControl = "no-store";
        return response.WriteAsync(Page);
    }

    /// <summary>Treats the given services as scale-to-zero until the agent provides the current list.</summary>
    public void Restore(string[] scaledToZero)
    {
        lock (_lock)
        {
            _restoredAt = time.GetTimestamp();
            if (!_hasMeasured)
            {
                _scaledToZero = scaledToZero;
                _scaled = scaledToZero.ToDictionary(
                    static id => id,
                    static id => new ScaledService { ServiceId = id, ScalesToZero = true }
                );
            }
        }
    }

    /// <summary>Sets how tasks are probed. Must be called before the first request.</summary>
    public void UseDialer(BackendDialer dialer) => _reachable = new ReachableTasks(time, new TaskConnector(time, dialer.OpenAsync));

    public void WatchClients(Action onClientWaiting) => _onClientWaiting = onClientWaiting;

    public Task<IReadOnlyDictionary<string, ServiceTraffic>> MeasureTrafficAsync(
        IReadOnlyList<ScaledService> services,
        CancellationToken cancellationToken
    )
    {
        var traffic = new Dictionary<string, ServiceTraffic>(StringComparer.Ordinal);
        lock (_lock)
        {
            bool hasChanged = services.Count != _scaled.Count || services.Any(s => !s.Equals(_scaled.GetValueOrDefault(s.ServiceId)));
            _scaled = services.ToDictionary(static s => s.ServiceId, StringComparer.Ordinal);
            foreach ((string id, Clients clients) in _clients)
            {
                if (_scaled.ContainsKey(id))
                {
                    ulong open = (ulong)(clients.Open - clients.CountedByNodes);
                    traffic[id] = new ServiceTraffic
                    {
                        OpenConnections = open,
                        WasUsed = clients.WasUsed,
                        IsClientWaiting = clients.HasWaited,
                        BusyTaskIds =
                        {
                            clients.Forwarded.Select(static r => r.ProxiedDestination?.DestinationId).OfType<string>().Distinct(),
                        },
                    };
                }

                clients.WasUsed = clients.Open > 0;
                clients.HasWaited = clients.Waiting > 0;
                RemoveIfUnused(id, clients);
            }

            _hasMeasured = true;
            if (hasChanged)
            {
                _scaledToZero = [.. services.Where(static s => s.ScalesToZero).Select(static s => s.ServiceId)];
                Notify();
            }
        }

        return Task.FromResult<IReadOnlyDictionary<string, ServiceTraffic>>(traffic);
    }

    /// <summary>Wakes waiting requests so that they recheck their service.</summary>
    public void Notify() => Interlocked.Exchange(ref _changed, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();

    /// <summary>Processes a request in the YARP pipeline, before load balancing.</summary>
    public async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        string id = context.GetEndpoint()!.Metadata.GetRequiredMetadata<PublishedService>().Id;
        Clients? clients;

        // Count the request before reading the scaling state. If a concurrent measurement closes the service, either it sees this request
        // or the request waits.
        lock (_lock)
        {
            if (!_clients.TryGetValue(id, out clients))
            {
                clients = new Clients();
                _clients.Add(id, clients);
            }

            clients.Open = clients.Open + 1;
            clients.WasUsed = true;
        }

        try
        {
            if (!await TryForwardAsync(context, next, id, clients))
            {
                await WritePageAsync(context);
            }
        }
        finally
        {
            lock (_lock)
            {
                clients.Open--;
                RemoveIfUnused(id, clients);
            }
        }
    }

    private static bool IsIdempotent(HttpContext context) =>
        (HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method))
        && context.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody != true;

    private async Task<bool> TryForwardAsync(HttpContext context, RequestDelegate next, string id, Clients clients)
    {
        IReverseProxyFeature proxy = context.GetReverseProxyFeature();
        long start = time.GetTimestamp();
        List<DestinationState>? failed = null;
        ExponentialBackoff? delay = null;
        while (time.GetElapsedTime(start) < MaxWait && !context.RequestAborted.IsCancellationRequested)
        {
            Task changed = Volatile.Read(ref _changed).Task;
            ScaledService? scaled;
            bool isStarting;
            lock (_lock)
            {
                scaled = _scaled.GetValueOrDefault(id);
                isStarting =
                    (clients.LastWait is { } last && time.GetElapsedTime(last) < MaxWait)
                    || (_restoredAt is { } restored && time.GetElapsedTime(restored) < _restoreTime);
            }

            IReadOnlyList<DestinationState> tasks = scaled is { IsClosed: true }
                ? []
                : proxy.Route.Cluster!.DestinationsState.AllDestinations;
            if (tasks.Count == 0)
            {
                if (
                    scaled is not { ScalesToZero: true }
                    || !await TryWaitAsync(clients, changed, MaxWait - time.GetElapsedTime(start), context)
                )
                {
                    return false;
                }

                continue;
            }

            bool isBalanced = YarpClusterFactory.IsBalanced(proxy.Route.Cluster!.Model.Config.Metadata);
            proxy.AvailableDestinations = failed is null
                ? _reachable.Select(tasks, isBalanced)
                : await _reachable.FindAsync([.. tasks.Except(failed)], isBalanced);
            if (proxy.AvailableDestinations.Count == 0 || failed?.Count == MaxFailedTasks)
            {
                if (!isStarting && scaled is not { ScalesToZero: true })
                {
                    return false;
                }

                // Back off and retry: a task without a health check is RUNNING before it starts listening, or the service's last task may
                // have just stopped.
                failed = null;
                delay = delay ?? new ExponentialBackoff(time, TimeSpan.FromMilliseconds(50), TimeSpan.FromSeconds(1));
                await Task.Delay(delay.Next(), time, context.RequestAborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                continue;
            }

            await ForwardAsync(
                context,
                next,
                clients,
                proxy.Route.Cluster!.Model.Config.Metadata?.ContainsKey(YarpClusterFactory.CountedByNodes) == true
            );

            if (
                context.Response.HasStarted
                || context.GetForwarderErrorFeature() is not { } error
                || proxy.ProxiedDestination is not { } used
            )
            {
                return true;
            }

            // If the container isn't listening yet, Docker's port proxy still accepts the connection and then closes it.
            bool mayBeTooEarly = isStarting && error.Error == ForwarderError.Request;
            bool canRepeat = ConnectionFailurePolicy.IsConnectionFailure(error) || (mayBeTooEarly && IsIdempotent(context));
            if (!canRepeat)
            {
                return true;
            }

            _reachable.Exclude(used);
            (failed ??= []).Add(used);
            context.Features.Set<IForwarderErrorFeature>(null);
            context.Response.Clear();
        }

        return false;
    }

    private async Task ForwardAsync(HttpContext context, RequestDelegate next, Clients clients, bool isCountedByNodes)
    {
        int count = isCountedByNodes ? 1 : 0;
        IReverseProxyFeature request = context.GetReverseProxyFeature();
        lock (_lock)
        {
            clients.Forwarded.Add(request);
            clients.CountedByNodes += count;
        }

        try
        {
            await next(context);
        }
        finally
        {
            lock (_lock)
            {
                clients.Forwarded.Remove(request);
                clients.CountedByNodes -= count;
            }
        }
    }

    private async Task<bool> TryWaitAsync(Clients clients, Task changed, TimeSpan limit, HttpContext context)
    {
        bool isFirst;
        lock (_lock)
        {
            if (clients.Waiting >= MaxWaiting || limit <= TimeSpan.Zero)
            {
                return false;
            }

            isFirst = !clients.HasWaited;
            clients.Waiting = clients.Waiting + 1;
            clients.HasWaited = true;
        }

        Task waiting = changed.WaitAsync(limit, time, context.RequestAborted);
        if (isFirst)
        {
            _onClientWaiting?.Invoke();
        }

        await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
        {
            clients.Waiting = clients.Waiting - 1;
            clients.LastWait = time.GetTimestamp();
        }

        return waiting.IsCompletedSuccessfully;
    }

    // The caller must hold the lock.
    private void RemoveIfUnused(string id, Clients clients)
    {
        if (clients.Open == 0 && !_scaled.ContainsKey(id))
        {
            _clients.Remove(id);
        }
    }

    /// <summary>Request activity for one service. The two flags cover the period since the last measurement.</summary>
    private sealed class Clients
    {
        public int Open { get; set; }

        /// <summary>The number of open requests going through a node load balancer, which already reports their connections.</summary>
        public int CountedByNodes { get; set; }

        /// <summary>The requests currently being forwarded to a task.</summary>
        public HashSet<IReverseProxyFeature> Forwarded { get; } = [];

        public int Waiting { get; set; }

        public bool WasUsed { get; set; }

        public bool HasWaited { get; set; }

        public long? LastWait { get; set; }
    }
}
