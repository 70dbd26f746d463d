// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Gateway.Publishing;
using Swarm.ServiceDiscovery;
using Yarp.ReverseProxy.Configuration;

namespace Swarm.Gateway.Proxying;

/// <summary>
/// Watches published services and supplies their addresses to YARP. A single change applies immediately; bursts are batched into at most
/// one update every 50 ms. This class is thread-safe.
/// </summary>
internal sealed class GatewayConfigProvider : IProxyConfigProvider, IAsyncDisposable
{
    private static readonly TimeSpan _minInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan _retryDelay = TimeSpan.FromSeconds(1);

    private readonly ISwarmEndpoints _endpoints;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _loaded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<SavedRoute[]> _restored = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Channel<bool> _changes = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite }
    );

    private Task? _work;
    private CancellationTokenSource _outdated = new();
    private volatile GatewayConfig _config;
    private volatile RouteTable<GatewayRoute> _routes = new([]);
    private volatile SavedRoute[]? _saved;
    private volatile Dictionary<(string Host, int Port), SwarmEndpoint> _backends = [];

    // Accessed only by the update loop.
    private SwarmServiceList? _services;
    private Dictionary<string, ServicePublication> _publications = new(StringComparer.Ordinal);
    private HashSet<string> _problems = new(StringComparer.Ordinal);
    private RouteTable<GatewayRoute> _nextRoutes = new([]);
    private bool _mustApply;

    /// <summary>Creates the provider.</summary>
    /// <param name="endpoints">The source of services and their endpoints.</param>
    /// <param name="logger">The logger used to report label problems.</param>
    public GatewayConfigProvider(ISwarmEndpoints endpoints, TimeProvider time, ILogger<GatewayConfigProvider> logger)
    {
        _endpoints = endpoints;
        _time = time;
        _logger = logger;
        _config = new GatewayConfig([], _outdated.Token);
    }

    /// <summary>Occurs after YARP has received new addresses.</summary>
    public event Action? Applied;

    /// <summary>Occurs before YARP receives new addresses, with all endpoints that a tunnel can reach.</summary>
    public event Action<IReadOnlyCollection<SwarmEndpoint>>? BackendsChanged;

    /// <summary>Gets the routes of all published services.</summary>
    public RouteTable<GatewayRoute> Routes => _routes;

    /// <summary>
    /// Gets a task that completes when the published services have loaded or the wait for the initial cluster state times out.
    /// </summary>
    public Task Loaded => _loaded.Task;

    /// <summary>
    /// Gets or sets a task to await before first contacting the cluster. Must be set before YARP reads the configuration.
    /// </summary>
    public Task NotBefore { get; set; } = Task.CompletedTask;

    /// <summary>Gets the routes to save for <see cref="Restore"/>, oldest service first, or null if they haven't loaded yet.</summary>
    public SavedRoute[]? Saved => _saved;

    /// <summary>Finds the endpoint behind a destination's address, if a tunnel can reach it.</summary>
    public SwarmEndpoint? FindBackend(DnsEndPoint address) => _backends.GetValueOrDefault(GetKey(address.Host, address.Port));

    /// <summary>Serves the routes saved by the previous process until the cluster state is available.</summary>
    public void Restore(SavedRoute[] routes) => _restored.TrySetResult(routes);

    public IProxyConfig GetConfig()
    {
        lock (_lock)
        {
            _work ??= Task.Run(RunAsync);
        }

        return _config;
    }

    /// <summary>Stops watching services. Safe to call more than once.</summary>
    /// <returns>A task that completes when the update loop has stopped.</returns>
    public async ValueTask DisposeAsync()
    {
        Task work;
        lock (_lock)
        {
            work = _work ??= Task.CompletedTask;
        }

        await _stop.CancelAsync();
        await work;
        _loaded.TrySetResult();
    }

    private async Task RunAsync()
    {
        CancellationToken stop = _stop.Token;
        while (!stop.IsCancellationRequested)
        {
            long start = _time.GetTimestamp();
            TimeSpan interval = _minInterval;
            try
            {
                _changes.Reader.TryRead(out _);
                await WaitForClusterAsync(stop);
                await UpdateAsync(stop);
                _loaded.TrySetResult();
                await _changes.Reader.ReadAsync(stop);
            }
            catch (Exception) when (stop.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                GatewayLog.ServicesNotUpdated(_logger, e.Message);
                interval = _retryDelay;
            }

            TimeSpan rest = interval - _time.GetElapsedTime(start);
            if (rest > TimeSpan.Zero)
            {
                await Task.Delay(rest, _time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private async Task WaitForClusterAsync(CancellationToken stop)
    {
        if (_services is not null)
        {
            return;
        }

        Task listed = ListAsync();
        await Task.WhenAny(listed, _restored.Task);
        if (_restored.Task.IsCompleted && !listed.IsCompletedSuccessfully)
        {
            SavedRoute[] saved = await _restored.Task;
            IndexBackends(saved);
            await ApplyAsync([.. saved.Select(static r => YarpClusterFactory.Create(r.Service, r.Endpoints, r.IsBalanced))]);
            _routes = new RouteTable<GatewayRoute>(saved.Select(static r => (r.Service, new GatewayRoute(r.Service))));
            _saved = saved;
            _loaded.TrySetResult();
        }

        await listed;

        async Task ListAsync()
        {
            await NotBefore.WaitAsync(stop);
            await _endpoints.ListServicesAsync(stop);
        }
    }

    private async Task UpdateAsync(CancellationToken stop)
    {
        if (_services is not { ChangeToken.HasChanged: false })
        {
            _services = await _endpoints.ListServicesAsync(stop);
            Observe(_services.ChangeToken);
            _nextRoutes = ReadServices(_services.Services);
            _mustApply = true;
        }

        foreach (ServicePublication publication in _publications.Values)
        {
            if (await publication.RefreshAsync(_endpoints, Observe, stop))
            {
                _mustApply = true;
            }
        }

        if (_mustApply)
        {
            SavedRoute[] saved = [.. _publications.Values.Select(static p => p.Save())];
            IndexBackends(saved);
            await ApplyAsync([.. _publications.Values.Select(static p => p.Cluster!)]);
            _saved = saved;
            _routes = _nextRoutes;
            _mustApply = false;
            Applied?.Invoke();
        }
    }

    private static (string Host, int Port) GetKey(string host, int port) => (host.Trim('[', ']').ToLowerInvariant(), port);

    // The previous routes are included, because a request may already have picked one of their destinations.
    private void IndexBackends(SavedRoute[] routes)
    {
        var backends = new Dictionary<(string Host, int Port), SwarmEndpoint>();
        IEnumerable<SwarmEndpoint> endpoints = (_saved ?? []).Concat(routes).SelectMany(static r => r.Endpoints);
        foreach (SwarmEndpoint endpoint in endpoints.Where(static e => e.TunnelPort > 0))
        {
            (string host, int port) = YarpClusterFactory.GetAuthority(endpoint);
            backends[GetKey(host, port)] = endpoint;
        }

        BackendsChanged?.Invoke(backends.Values);
        _backends = backends;
    }

    // YARP applies the new configuration while the old token is being canceled, so destinations exist before the routes that use them.
    private async Task ApplyAsync(IReadOnlyList<ClusterConfig> clusters)
    {
        CancellationTokenSource outdated = _outdated;
        _outdated = new CancellationTokenSource();
        _config = new GatewayConfig(clusters, _outdated.Token);
        await outdated.CancelAsync();
        GatewayLog.ServicesUpdated(_logger, clusters.Count, clusters.Sum(static c => c.Destinations!.Count));
    }

    private RouteTable<GatewayRoute> ReadServices(IReadOnlyList<Service> services)
    {
        var publications = new Dictionary<string, ServicePublication>(StringComparer.Ordinal);
        var problems = new List<string>();

        // If two services have the same address, the older one keeps it.
        IEnumerable<Service> oldestFirst = services
            .OrderBy(static s => s.Meta?.CreatedAt?.ToDateTimeOffset() ?? DateTimeOffset.MinValue)
            .ThenBy(static s => s.Id, StringComparer.Ordinal);
        foreach (Service service in oldestFirst)
        {
            if (PublishedService.TryRead(service, out PublishedService? published, out string? problem))
            {
                publications.Add(
                    service.Id,
                    _publications.TryGetValue(service.Id, out ServicePublication? known) && known.Route.Service == published
                        ? known
                        : new ServicePublication(new GatewayRoute(published))
                );
            }
            else if (problem is not null)
            {
                problems.Add($"service {service.Spec.Annotations.Name} is not published: {problem}");
            }
        }

        var routes = new RouteTable<GatewayRoute>(publications.Values.Select(static p => (p.Route.Service, p.Route)));
        Report([.. problems, .. routes.Conflicts]);
        _publications = publications;
        return routes;
    }

    // Log each problem only once for as long as it persists.
    private void Report(HashSet<string> problems)
    {
        foreach (string problem in problems.Except(_problems))
        {
            GatewayLog.ServiceNotPublished(_logger, problem);
        }

        _problems = problems;
    }

    private void Observe(IChangeToken token) =>
        token.RegisterChangeCallback(static changes => ((ChannelWriter<bool>)changes!).TryWrite(true), _changes.Writer);
}

/// <summary>An immutable snapshot of a published service and its endpoints, as persisted by the gateway.</summary>
internal sealed record SavedRoute(PublishedService Service, IReadOnlyList<SwarmEndpoint> Endpoints, bool IsBalanced);

/// <summary>An immutable snapshot of the YARP configuration.</summary>
/// <param name="clusters">The published services with their addresses.</param>
/// <param name="changed">Canceled when a newer configuration is available.</param>
internal sealed class GatewayConfig(IReadOnlyList<ClusterConfig> clusters, CancellationToken changed) : IProxyConfig
{
    private static readonly RouteConfig[] _routes = [GatewayRoute.CreateCatchAll()];

    public IReadOnlyList<RouteConfig> Routes => _routes;

    public IReadOnlyList<ClusterConfig> Clusters => clusters;

    public IChangeToken ChangeToken { get; } = new CancellationChangeToken(changed);
}
