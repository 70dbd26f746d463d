// SPDX-License-Identifier: Apache-2.0
namespace Swarm.DockerClients.Tests;

/// <summary>A machine that several tests use sequentially.</summary>
public sealed class OneNode : IAsyncLifetime
{
    private ApiCluster? _cluster;

    internal ApiNode Node => _cluster![1];

    public async ValueTask InitializeAsync() => _cluster = await ApiCluster.StartAsync(1);

    public async ValueTask DisposeAsync()
    {
        if (_cluster is not null)
        {
            await _cluster.DisposeAsync();
        }
    }

    /// <summary>Tears down the previous test's cluster.</summary>
    internal Task ResetAsync() => Node.RunAsync("docker swarm leave --force");
}
