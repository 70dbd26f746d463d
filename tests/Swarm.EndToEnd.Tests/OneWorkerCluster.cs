// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>A manager and one worker. Several test classes share the cluster, so each must remove everything that it creates.</summary>
[CollectionDefinition(Name)]
public sealed class OneWorkerCluster : ICollectionFixture<OneWorkerCluster>, IAsyncLifetime
{
    /// <summary>The name of the test collection.</summary>
    public const string Name = "one worker";

    internal ProcessCluster Cluster { get; private set; } = null!;

    public async ValueTask InitializeAsync() => Cluster = await ProcessCluster.StartAsync(workers: 1);

    public ValueTask DisposeAsync() => Cluster.DisposeAsync();
}
