// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Primitives;

namespace Swarm.ServiceDiscovery.Tests.Support;

/// <summary>Endpoints that are set by the test and record each query.</summary>
internal sealed class FixedEndpoints : ISwarmEndpoints, IDisposable
{
    private readonly Lock _lock = new();
    private CancellationTokenSource _changed = new();
    private IReadOnlyList<SwarmEndpoint> _endpoints = [];

    public List<EndpointQuery> Queries { get; } = [];

    public void Set(params SwarmEndpoint[] endpoints)
    {
        CancellationTokenSource changed;
        lock (_lock)
        {
            changed = _changed;
            _changed = new CancellationTokenSource();
            _endpoints = endpoints;
        }

        changed.Cancel();
    }

    public ValueTask<SwarmEndpointList> FindAsync(EndpointQuery query, CancellationToken cancellationToken = default)
    {
        lock (_lock)
        {
            Queries.Add(query);
            return ValueTask.FromResult(new SwarmEndpointList(_endpoints, new CancellationChangeToken(_changed.Token)));
        }
    }

    public ValueTask<SwarmServiceList> ListServicesAsync(CancellationToken cancellationToken = default) =>
        ValueTask.FromResult(new SwarmServiceList([], new CancellationChangeToken(_changed.Token)));

    public void Dispose() => _changed.Dispose();
}
