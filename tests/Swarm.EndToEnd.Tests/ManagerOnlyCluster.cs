// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>A manager without workers, shared by all tests in a class.</summary>
public sealed class ManagerOnlyCluster : IAsyncLifetime
{
    internal ProcessCluster Cluster { get; private set; } = null!;

    public async ValueTask InitializeAsync() => Cluster = await ProcessCluster.StartAsync(workers: 0);

    public ValueTask DisposeAsync() => Cluster.DisposeAsync();
}
