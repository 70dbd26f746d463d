// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Client;
using Swarm.ServiceDiscovery.Following;
using Swarm.ServiceDiscovery.Selection;

namespace Swarm.ServiceDiscovery;

/// <summary>
/// Resolves service endpoints and watches them for changes without polling. Watching starts on first use. This type is thread-safe.
/// </summary>
public sealed class SwarmEndpoints : ISwarmEndpoints, IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly ClusterTables _tables;
    private readonly ChangeTokens _tokens = new();
    private readonly EndpointFollower _follower;
    private readonly CancellationTokenSource _stop = new();
    private readonly TimeSpan _startTimeout;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private Task _work = Task.CompletedTask;
    private Task? _started;

    /// <summary>Creates an endpoint resolver.</summary>
    /// <param name="client">
    /// The client used to query the managers. Read-only access is sufficient. The caller must dispose it after disposing this instance.
    /// </param>
    /// <param name="options">The options, or null to use the defaults.</param>
    /// <param name="time">The time provider, or null to use the system clock.</param>
    /// <param name="logger">The logger, or null to disable logging.</param>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    public SwarmEndpoints(
        SwarmClient client,
        SwarmEndpointsOptions? options = null,
        TimeProvider? time = null,
        ILogger<SwarmEndpoints>? logger = null
    )
    {
        ArgumentNullException.ThrowIfNull(client);
        options ??= new SwarmEndpointsOptions();
        options.Validate();
        Client = client;
        _startTimeout = options.StartTimeout;
        _time = time ?? TimeProvider.System;
        _tables = new ClusterTables(LocalAddresses.Read(), [.. options.Networks]);
        _logger = logger ?? NullLogger<SwarmEndpoints>.Instance;
        _follower = new EndpointFollower(client, Apply, _time, _logger);
    }

    /// <summary>Gets the client that queries the managers.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [System.ComponentModel.EditorBrowsable(System.ComponentModel.EditorBrowsableState.Never)]
    public SwarmClient Client { get; }

    /// <summary>Gets the client to dispose along with this instance, if any.</summary>
    internal SwarmClient? OwnedClient { get; init; }

    /// <inheritdoc/>
    public async ValueTask<SwarmEndpointList> FindAsync(EndpointQuery query, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(query);
        await WaitForStateAsync(cancellationToken);
        SwarmEndpointList found;
        string? problem;
        lock (_lock)
        {
            IReadOnlyList<SwarmEndpoint> endpoints = _tables.Find(query, out string? serviceId);
            found = new SwarmEndpointList(endpoints, _tokens.Get(serviceId)) { IsBalanced = _tables.AreLoadBalancers(endpoints) };

            // Diagnose missing endpoints only after the tables have loaded, or the logged reason could be wrong.
            problem =
                serviceId is not null && _follower.Loaded.IsCompleted ? _tables.TakeProblem(serviceId, query, endpoints.Count > 0) : null;
        }

        if (problem is not null)
        {
            // A gateway looks up each service as soon as it exists, so no call has failed, and a new task may still report its port.
            ServiceDiscoveryLog.NoEndpoint(_logger, query.IsGateway ? LogLevel.Information : LogLevel.Warning, query.Service, problem);
        }

        return found;
    }

    /// <inheritdoc/>
    public async ValueTask<SwarmServiceList> ListServicesAsync(CancellationToken cancellationToken = default)
    {
        await WaitForStateAsync(cancellationToken);
        lock (_lock)
        {
            return new SwarmServiceList(_tables.Services, _tokens.Get(null));
        }
    }

    /// <summary>Stops watching the cluster.</summary>
    /// <returns>A task that completes when in-flight calls have finished.</returns>
    public async ValueTask DisposeAsync()
    {
        Task work;
        lock (_lock)
        {
            _started ??= Task.CompletedTask;
            work = _work;
        }

        await _stop.CancelAsync();
        await work;
        if (OwnedClient is not null)
        {
            await OwnedClient.DisposeAsync();
        }
    }

    private Task WaitForStateAsync(CancellationToken cancellationToken)
    {
        Task started;
        lock (_lock)
        {
            started = _started ??= Start();
        }

        return started.IsCompleted ? Task.CompletedTask : started.WaitAsync(cancellationToken);
    }

    // Don't flow the first caller's execution context, such as its trace, into the background task.
    private Task Start()
    {
        if (ExecutionContext.IsFlowSuppressed())
        {
            _work = Task.Run(() => _follower.RunAsync(_stop.Token));
        }
        else
        {
            using (ExecutionContext.SuppressFlow())
            {
                _work = Task.Run(() => _follower.RunAsync(_stop.Token));
            }
        }

        return WaitForLoadAsync();
    }

    private async Task WaitForLoadAsync()
    {
        await Task.WhenAny(_follower.Loaded, Task.Delay(_startTimeout, _time, _stop.Token)).ConfigureAwait(false);
        if (!_stop.IsCancellationRequested)
        {
            _follower.EndStartup();
        }
    }

    private void Apply(Action<ClusterTables> change)
    {
        IReadOnlyList<CancellationTokenSource> changed;
        lock (_lock)
        {
            change(_tables);
            changed = _tokens.Take(_tables.TakeChanges());
        }

        foreach (CancellationTokenSource source in changed)
        {
            // Run the callbacks on other threads so that they can't delay the next change.
            _ = source.CancelAsync();
        }
    }
}
