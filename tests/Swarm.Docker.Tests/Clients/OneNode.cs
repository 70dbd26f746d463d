// SPDX-License-Identifier: Apache-2.0
namespace Swarm.DockerClients.Tests;

/// <summary>One machine that several tests use, one after the other.</summary>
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

    /// <summary>Ends the cluster of the previous test.</summary>
    internal Task ResetAsync() => Node.RunAsync("docker swarm leave --force");
}
