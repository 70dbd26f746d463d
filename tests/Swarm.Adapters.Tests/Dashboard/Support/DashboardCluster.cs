// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Client;
using Swarm.Testing;

namespace Swarm.Dashboard.Tests.Support;

/// <summary>A cluster with one manager and two workers, and its dashboard, for one test.</summary>
public sealed class DashboardCluster : IAsyncLifetime
{
    internal TestCluster Cluster { get; private set; } = null!;

    internal DashboardApp App { get; private set; } = null!;

    internal SwarmClient Client => Cluster.Client;

    public async ValueTask InitializeAsync()
    {
        Cluster = await TestCluster.StartAsync(managers: 1, workers: 2);
        App = await DashboardApp.StartAsync(Cluster.Client);
    }

    /// <summary>Creates a service and waits until its tasks are running.</summary>
    /// <returns>The service ID.</returns>
    internal async Task<string> RunAsync(string name, ulong replicas, Action<ServiceSpec>? configure = null)
    {
        ServiceHandle service = await Client.Services.CreateAsync(TestWorkload.Service(name, replicas, configure));
        await service.WaitAsync(new ServiceWaitOptions { Timeout = TestLimits.Hang });
        return service.Id;
    }

    public async ValueTask DisposeAsync()
    {
        await App.DisposeAsync();
        await Cluster.DisposeAsync();
    }
}
