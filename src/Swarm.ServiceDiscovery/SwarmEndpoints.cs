// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Client;
using Swarm.ServiceDiscovery.Following;
using Swarm.ServiceDiscovery.Selection;

namespace Swarm.ServiceDiscovery;

/// <summary>
/// Finds the endpoints of services, and follows their changes without polling. The first call starts the work. Thread-safe.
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

    /// <summary>Creates the service.</summary>
    /// <param name="client">Calls the managers. A read-only client is sufficient. The caller disposes it after this object.</param>
    /// <param name="options">The options. Default: all default values.</param>
    /// <param name="time">The clock. Default: the system clock.</param>
    /// <param name="logger">Receives errors. Default: no logs.</param>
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
        _startTimeout = options.StartTimeout;
        _time = time ?? TimeProvider.System;
        _tables = new ClusterTables(OwnAddresses.Read(), [.. options.Networks]);
        _logger = logger ?? NullLogger<SwarmEndpoints>.Instance;
        _follower = new EndpointFollower(client, Apply, _time, _logger);
    }

    /// <summary>Gets a client that this object disposes.</summary>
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
            found = new SwarmEndpointList(endpoints, _tokens.Get(serviceId)) { IsBalanced = _tables.AreBalancers(endpoints) };

            // Incomplete tables would give a wrong reason.
            problem =
                serviceId is not null && _follower.Loaded.IsCompleted ? _tables.TakeProblem(serviceId, query, endpoints.Count > 0) : null;
        }

        if (problem is not null)
        {
            ServiceDiscoveryLog.NoEndpoint(_logger, query.Service, problem);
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

    /// <summary>Stops to follow the cluster.</summary>
    /// <returns>Completes when no call is in progress.</returns>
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

    // The work must not inherit the context of the first caller, for example its trace.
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

        return Task.WhenAny(_follower.Loaded, Task.Delay(_startTimeout, _time, _stop.Token));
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
            // The code that waits for the change runs on other threads, so it cannot delay the next change.
            _ = source.CancelAsync();
        }
    }
}
