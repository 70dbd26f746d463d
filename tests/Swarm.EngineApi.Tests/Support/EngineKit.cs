// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Agent;
using Swarm.Core;
using Swarm.EngineApi.Http;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Manager;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Testing;

namespace Swarm.EngineApi.Tests.Support;

/// <summary>
/// In-process nodes, each with its own Engine API. They aren't in a cluster until a test creates or joins one. They don't run containers,
/// so tasks with an image stay pending.
/// </summary>
internal sealed class EngineKit : IAsyncDisposable
{
    /// <summary>The name of work that runs until it is stopped.</summary>
    public const string Work = "endless";

    private readonly InMemoryNetwork _network = TestIssuer.CreateNetwork();
    private readonly List<EngineApp> _apps = [];
    private int _places;

    /// <summary>Starts a node that is not in a cluster, and its API.</summary>
    /// <param name="name">The node name.</param>
    /// <param name="configure">Adds services to the API's host.</param>
    /// <param name="map">Adds test routes.</param>
    /// <param name="time">The node's clock, or null for the system clock.</param>
    public Task<EngineApp> StartAsync(
        string name = "node1",
        Action<IServiceCollection>? configure = null,
        Action<RouteGroup<ClusterAccess>>? map = null,
        TimeProvider? time = null
    ) => StartAsync(new EnginePlace(name, ++_places), configure, map, time);

    /// <summary>Restarts a node and its API with the same disk, running <paramref name="whileStopped"/> in between.</summary>
    public async Task<EngineApp> RestartAsync(EngineApp app, Func<Task>? whileStopped = null)
    {
        _apps.Remove(app);
        await app.DisposeAsync();
        await (whileStopped?.Invoke() ?? Task.CompletedTask);
        return await StartAsync(app.Place, null, null, null);
    }

    /// <summary>Starts a node that creates a cluster.</summary>
    public async Task<EngineApp> StartManagerAsync(string name = "node1", Action<RouteGroup<ClusterAccess>>? map = null)
    {
        EngineApp app = await StartAsync(name, map: map);
        await app.Node.CreateClusterAsync(TestContext.Current.CancellationToken);
        return app;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (EngineApp app in _apps.AsEnumerable().Reverse())
        {
            await app.DisposeAsync();
        }
    }

    /// <summary>Retries an update while its version is stale, because the managers also write the object.</summary>
    /// <param name="update">Reads the object's version and sends the update.</param>
    public static async Task<EngineResponse> UpdateAsync(Func<Task<EngineResponse>> update)
    {
        EngineResponse? response = null;
        await Eventually.TrueAsync("the update is based on the newest version", async () =>
        {
            response = await update();
            return response.Status == 200 || !response.Error.EndsWith("update out of sequence", StringComparison.Ordinal);
        });
        return response!;
    }

    private async Task<EngineApp> StartAsync(
        EnginePlace place,
        Action<IServiceCollection>? configure,
        Action<RouteGroup<ClusterAccess>>? map,
        TimeProvider? time
    )
    {
        string name = place.Name;
        var mailboxes = new ThreadPoolMailboxFactory(time);
        var options = new SwarmNodeOptions
        {
            Hostname = name,
            Addresses = { Listen = $"10.0.0.{place.Number}:2377" },
            Cluster = { IsOptional = true },
            StartTimeout = TestLimits.Hang,
        };
        var node = new SwarmNode(
            options,
            new SwarmNodeDependencies
            {
                Ids = TestIds.Create(),
                Seed = TestIds.NextSeed(),
                Executors = [new InProcessExecutor(mailboxes).Register(Work, place.WorkAsync)],
                Identity = place.Identity,
                Tasks = new InMemoryTaskStateStore(),
                Issuer = TestIssuer.Instance,
                Transport = new InMemoryNodeTransport(
                    _network.AddHost(name, mailboxes.Create($"{name}/network")),
                    mailboxes.Create($"{name}/services")
                ),
                Mailboxes = mailboxes,
                ManagerState = new ManagerStateDirectory($"/{name}", place.Disk),
            }
        );
        var app = new EngineApp(place, node, configure, map);
        _apps.Add(app);
        await app.StartAsync();
        return app;
    }
}
