// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Microsoft.Extensions.Primitives;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.ServiceDiscovery;

namespace Swarm.Gateway.Tests.Support;

/// <summary>A cluster whose services and endpoints are set by the test. Thread-safe.</summary>
internal sealed class FakeCluster : ISwarmEndpoints, IDisposable
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, SwarmEndpoint[]> _endpoints = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, Service> _services = new(StringComparer.Ordinal);
    private CancellationTokenSource _changed = new();

    /// <summary>Gets or sets the task that the initial state waits for.</summary>
    public Task Ready { get; set; } = Task.CompletedTask;

    /// <summary>Gets or sets whether all endpoints are node load balancers.</summary>
    public bool IsBalanced { get; set; }

    /// <summary>Creates or updates a service.</summary>
    public void Put(string name, (string Label, string Value)[] labels, params SwarmEndpoint[] endpoints) =>
        Change(() =>
        {
            var service = new Service
            {
                Id = "id-" + name,
                Meta = _services.GetValueOrDefault(name)?.Meta ?? new Meta { CreatedAt = new Timestamp { Seconds = _services.Count + 1 } },
                Spec = new ServiceSpec { Annotations = new Annotations { Name = name } },
            };
            foreach ((string label, string value) in labels)
            {
                service.Spec.Annotations.Labels[label] = value;
            }

            _services[name] = service;
            _endpoints[name] = endpoints;
        });

    public void Remove(string name) => Change(() => _services.Remove(name));

    public async ValueTask<SwarmEndpointList> FindAsync(EndpointQuery query, CancellationToken cancellationToken = default)
    {
        await Ready.WaitAsync(cancellationToken);
        lock (_lock)
        {
            return new SwarmEndpointList(_endpoints.GetValueOrDefault(query.Service) ?? [], new CancellationChangeToken(_changed.Token))
            {
                IsBalanced = IsBalanced,
            };
        }
    }

    public async ValueTask<SwarmServiceList> ListServicesAsync(CancellationToken cancellationToken = default)
    {
        await Ready.WaitAsync(cancellationToken);
        lock (_lock)
        {
            return new SwarmServiceList([.. _services.Values], new CancellationChangeToken(_changed.Token));
        }
    }

    public void Dispose() => _changed.Dispose();

    private void Change(Action change)
    {
        CancellationTokenSource changed;
        lock (_lock)
        {
            change();
            changed = _changed;
            _changed = new CancellationTokenSource();
        }

        changed.Cancel();
    }
}
