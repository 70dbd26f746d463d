// SPDX-License-Identifier: Apache-2.0
namespace Swarm.DockerClients.Tests;

/// <summary>Machines connected by a virtual cable. The first is node1, at 10.99.0.1.</summary>
internal sealed class ApiCluster : IAsyncDisposable
{
    private readonly List<ApiNode> _nodes = [];

    private ApiCluster() => Directory = System.IO.Directory.CreateTempSubdirectory("swarm-clients-").FullName;

    /// <summary>Gets the clients' working directory.</summary>
    public string Directory { get; }

    /// <summary>Gets a machine by its one-based number.</summary>
    public ApiNode this[int number] => _nodes[number - 1];

    /// <summary>Starts one or two machines that are not yet in a cluster.</summary>
    /// <param name="count">The number of machines.</param>
    /// <param name="arguments">Returns additional swarmd arguments for a machine number.</param>
    public static async Task<ApiCluster> StartAsync(int count, Func<int, string[]>? arguments = null)
    {
        var cluster = new ApiCluster();
        try
        {
            cluster._nodes.AddRange(
                await Task.WhenAll(
                    Enumerable
                        .Range(1, count)
                        .Select(n =>
                            ApiNode.CreateAsync(
                                $"node{n}",
                                cluster.Directory,
                                $"engine.zone={(char)('a' + n - 1)}",
                                arguments?.Invoke(n) ?? []
                            )
                        )
                )
            );
            if (count == 2)
            {
                await cluster[1].Engine.ConnectAsync("10.99.0.1/24", cluster[2].Engine, "10.99.0.2/24");
            }
            else
            {
                await cluster[1].AddAddressAsync();
            }

            await Task.WhenAll(cluster._nodes.Select(static n => n.StartAsync()));
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Creates a cluster with the Docker CLI, and joins the other machine to it.</summary>
    public async Task CreateSwarmAsync()
    {
        await this[1].SucceedAsync("docker swarm init --advertise-addr 10.99.0.1");
        if (_nodes.Count == 2)
        {
            string token = (await this[1].SucceedAsync("docker swarm join-token -q worker")).Trim();
            await this[2]
                .SucceedAsync($"{ApiNode.WaitForJoin}\ndocker swarm join --advertise-addr 10.99.0.2 --token {token} 10.99.0.1:2377");
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (ApiNode node in _nodes.AsEnumerable().Reverse())
        {
            await node.DisposeAsync();
        }

        System.IO.Directory.Delete(Directory, recursive: true);
    }
}
