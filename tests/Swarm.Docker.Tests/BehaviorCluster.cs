// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;
using Engines = Docker.DotNet.Models;

namespace Swarm.Docker.Tests;

/// <summary>
/// One manager and two workers, each a swarmd process with its own engine. Tests identify a node by its engine, because its process and
/// name can change. Engine 0 belongs to the manager. The cluster keeps the default heartbeat period, so a node is marked down after 15 s of
/// silence. A shorter period could mark nodes down just because the machine is busy.
/// </summary>
[CollectionDefinition(Name)]
public sealed class BehaviorCluster : ICollectionFixture<BehaviorCluster>, IAsyncLifetime
{
    /// <summary>The name of the test collection that shares the cluster.</summary>
    public const string Name = "three engines";

    private readonly PrivateEngine[] _engines = new PrivateEngine[3];
    private readonly DockerClient[] _clients = new DockerClient[3];
    private readonly bool[] _engineEnded = new bool[3];
    private readonly (string Name, NodeProcess Process)[] _nodes = new (string, NodeProcess)[3];
    private readonly Dictionary<string, int> _engineOfName = [];
    private readonly Dictionary<string, int> _engineOfId = [];
    private int? _nodeWithLongGracePeriod;
    private ProcessCluster? _cluster;
    private SwarmClient? _client;

    internal SwarmClient Client => _client!;

    public async ValueTask InitializeAsync()
    {
        try
        {
            await Task.WhenAll(Enumerable.Range(0, _engines.Length).Select(StartEngineAsync));
            _engineOfName["node-1"] = 0;
            _cluster = await ProcessCluster.StartAsync(workers: 0, ExecutorOf, heartbeatPeriod: SwarmDefaults.HeartbeatPeriod);
            _nodes[0] = ("node-1", _cluster.ManagerProcess);
            _client = new SwarmClient(_cluster.Socket);
            _engineOfId[(await Client.Nodes.ResolveAsync("node-1")).Id] = 0;
            StartNode(1, "node-2");
            StartNode(2, "node-3");
            await UntilReadyAsync(1);
            await UntilReadyAsync(2);
        }
        catch
        {
            await DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_client is not null)
        {
            await _client.DisposeAsync();
        }

        if (_cluster is not null)
        {
            await _cluster.DisposeAsync();
        }

        foreach (DockerClient? client in _clients)
        {
            client?.Dispose();
        }

        foreach (PrivateEngine? engine in _engines)
        {
            if (engine is not null)
            {
                await engine.DisposeAsync();
            }
        }
    }

    /// <summary>Resets the cluster for the next test: all engines and nodes are running, with no containers or volumes.</summary>
    internal async Task RestoreAsync()
    {
        foreach (Service service in await Client.Services.ListAsync())
        {
            await Client.Services.RemoveAsync(service.Id);
        }

        for (int engine = 0; engine < _engines.Length; engine++)
        {
            await StartEngineAgainAsync(engine);
            await ReviveAsync(engine);
        }

        await WaitUntilAsync("all services are removed", v => v is { Containers: 0, Known: 0 });
        if (_nodeWithLongGracePeriod is { } node)
        {
            _nodeWithLongGracePeriod = null;
            await ReplaceNodeAsync(node, SwarmDefaults.HeartbeatPeriod);
        }

        foreach (DockerClient client in _clients)
        {
            Assert.Empty((await client.Volumes.ListAsync(CancellationToken.None)).Volumes ?? []);
        }
    }

    /// <summary>Creates a service of idle containers. The service is global if the replica count is null.</summary>
    internal async Task<Service> CreateAsync(string name, ulong? replicas)
    {
        var spec = new ServiceSpec
        {
            Annotations = new Annotations { Name = name },
            Task = new TaskSpec
            {
                Container = new ContainerSpec { Image = PrivateEngine.Image },
                Restart = new RestartPolicy
                {
                    Condition = RestartPolicy.Types.RestartCondition.Any,
                    Delay = Duration.FromTimeSpan(TimeSpan.FromMilliseconds(100)),
                },
            },
        };
        if (replicas is { } count)
        {
            spec.Replicated = new ReplicatedService { Replicas = count };
        }
        else
        {
            spec.Global = new GlobalService();
        }

        return await Client.Services.CreateAsync(spec);
    }

    internal Task ScaleAsync(Service service, ulong replicas) =>
        Client.Services.EditAsync(service.Id, s => s.Replicated.Replicas = replicas);

    /// <summary>Kills a node's swarmd with SIGKILL. Its containers keep running.</summary>
    internal async Task KillNodeAsync(int node)
    {
        await _nodes[node].Process.KillAsync();
        await UntilStatusAsync(node, $"not {NodeStatus.Types.State.Ready}", static state => state != NodeStatus.Types.State.Ready);
    }

    /// <summary>Kills an engine with SIGKILL, along with its containers.</summary>
    internal async Task KillEngineAsync(int engine)
    {
        _engineEnded[engine] = true;
        await _engines[engine].KillAsync();
    }

    internal async Task StartEngineAgainAsync(int engine)
    {
        if (_engineEnded[engine])
        {
            await _engines[engine].RestartAsync();
            _engineEnded[engine] = false;
        }
    }

    /// <summary>
    /// Starts a node's swarmd from its existing state, unless it is already running, and waits until the node is READY. After
    /// <see cref="LeaveAsync"/>, a new node joins instead.
    /// </summary>
    internal async Task ReviveAsync(int node)
    {
        if (!_nodes[node].Process.IsRunning)
        {
            StartNode(node, _nodes[node].Name);
        }

        await UntilReadyAsync(node);
    }

    /// <summary>Removes a node permanently: stops swarmd and removes the node from the cluster.</summary>
    private async Task LeaveAsync(int node)
    {
        string id = await IdAsync(node);
        Assert.Equal(0, await _nodes[node].Process.StopAsync());
        await Client.Nodes.RemoveAsync(id, force: true);
        _nodes[node].Name = $"node-{_engineOfName.Count + 1}";
    }

    /// <summary>
    /// Replaces a node, for the rest of the test, with one that is marked down only after 3 minutes without heartbeats. The new node keeps
    /// its tasks when it is killed and restarted, even on a busy machine.
    /// </summary>
    internal Task UseLongGracePeriodAsync(int node)
    {
        _nodeWithLongGracePeriod = node;
        return ReplaceNodeAsync(node, Heartbeats.LongPeriod);
    }

    internal Task UntilDownAsync(int node) => UntilStatusAsync(node, NodeStatus.Types.State.Down);

    /// <summary>Waits until the manager's tasks match the containers on the engines, and the condition is true.</summary>
    /// <param name="what">A description for the timeout message.</param>
    /// <param name="without">The engines to ignore because their nodes are not running.</param>
    internal async Task<BehaviorView> WaitUntilAsync(string what, Func<BehaviorView, bool> condition, params int[] without)
    {
        BehaviorView view = await LookAsync(without);
        await Eventually.TrueAsync(
            what,
            async () => (view = await LookAsync(without)) is { Agrees: true } && condition(view),
            state: () => Task.FromResult($"{view}\n{Outputs()}")
        );
        return view;
    }

    internal async Task<BehaviorView> LookAsync(params int[] without)
    {
        IReadOnlyList<ClusterTask> tasks = await Client.Tasks.ListAsync();
        var containers = new List<(int, Engines.ContainerListResponse)>();
        for (int engine = 0; engine < _clients.Length; engine++)
        {
            if (!without.Contains(engine))
            {
                containers.AddRange(
                    (await _clients[engine].Containers.ListContainersAsync(new Engines.ContainersListParameters { All = true })).Select(c =>
                        (engine, c)
                    )
                );
            }
        }

        return new BehaviorView(tasks, _engineOfId, containers);
    }

    // A new session uses the period immediately, whereas an existing one only picks it up at its next heartbeat.
    private async Task ReplaceNodeAsync(int node, TimeSpan heartbeatPeriod)
    {
        await Client.SetHeartbeatPeriodAsync(heartbeatPeriod);
        await LeaveAsync(node);
        await ReviveAsync(node);
    }

    private async Task StartEngineAsync(int engine)
    {
        _engines[engine] = await PrivateEngine.StartAsync(new PrivateEngineOptions { Name = $"engine-{engine}" });
        _clients[engine] = new DockerClientBuilder().WithEndpoint(_engines[engine].Endpoint).Build();
    }

    private string[] ExecutorOf(string node) =>
        ["--executor", "docker", "--engine-addr", _engines[_engineOfName[node]].Endpoint.OriginalString];

    private void StartNode(int engine, string name)
    {
        _engineOfName[name] = engine;
        _nodes[engine] = (name, _cluster!.StartWorker(name));
    }

    private async Task<string> IdAsync(int node) => (await Client.Nodes.ResolveAsync(_nodes[node].Name)).Id;

    private Task UntilReadyAsync(int node) => UntilStatusAsync(node, NodeStatus.Types.State.Ready);

    private Task UntilStatusAsync(int node, NodeStatus.Types.State state) => UntilStatusAsync(node, $"{state}", s => s == state);

    private Task UntilStatusAsync(int node, string desired, Func<NodeStatus.Types.State, bool> isWanted) =>
        Eventually.TrueAsync(
            $"{_nodes[node].Name} is {desired}",
            async () =>
            {
                Node? found = (await Client.Nodes.ListAsync()).SingleOrDefault(n => n.Description?.Hostname == _nodes[node].Name);
                if (found is not null && isWanted(found.Status.State))
                {
                    _engineOfId[found.Id] = node;
                    return true;
                }

                return false;
            },
            state: () => Task.FromResult(Outputs())
        );

    private string Outputs() =>
        string.Join('\n', _nodes.Select(n => $"--- {n.Name}\n{string.Join('\n', (n.Process?.Output ?? "").Split('\n').TakeLast(25))}"));
}
