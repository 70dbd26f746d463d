// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;

namespace Swarm.DockerClients.Tests;

/// <summary>Machines connected by a virtual cable. The first is node1, at 10.99.0.1.</summary>
internal sealed class ApiCluster : IAsyncDisposable
{
    private readonly List<ApiNode> _nodes = [];
    private bool _isMounted;

    private ApiCluster() => Directory = System.IO.Directory.CreateTempSubdirectory("swarm-clients-").FullName;

    /// <summary>Gets the clients' working directory.</summary>
    public string Directory { get; }

    /// <summary>Gets a machine by its one-based number.</summary>
    public ApiNode this[int number] => _nodes[number - 1];

    /// <summary>Starts one or two machines that are not yet in a cluster.</summary>
    /// <param name="count">The number of machines.</param>
    /// <param name="arguments">Returns additional swarmd arguments for a machine number.</param>
    /// <param name="sharesMounts">Whether <see cref="Directory"/> has shared mount propagation, as on machines with systemd.</param>
    /// <param name="isInstalled">Whether to use this machine's engine instead of the current one.</param>
    public static async Task<ApiCluster> StartAsync(
        int count,
        Func<int, string[]>? arguments = null,
        bool sharesMounts = false,
        bool isInstalled = false
    )
    {
        var cluster = new ApiCluster();
        try
        {
            if (sharesMounts)
            {
                (await Tool.RunProgramAsync("mount", null, "-t", "tmpfs", "tmpfs", cluster.Directory)).Succeeded();
                cluster._isMounted = true;
                (await Tool.RunProgramAsync("mount", null, "--make-private", cluster.Directory)).Succeeded();
                (await Tool.RunProgramAsync("mount", null, "--make-shared", cluster.Directory)).Succeeded();
            }

            cluster._nodes.AddRange(
                await Task.WhenAll(
                    Enumerable
                        .Range(1, count)
                        .Select(n =>
                            ApiNode.CreateAsync(
                                $"node{n}",
                                cluster.Directory,
                                $"engine.zone={(char)('a' + n - 1)}",
                                isInstalled,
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

        if (_isMounted)
        {
            (await Tool.RunProgramAsync("umount", null, "--lazy", Directory)).Succeeded();
        }

        System.IO.Directory.Delete(Directory, recursive: true);
    }
}
