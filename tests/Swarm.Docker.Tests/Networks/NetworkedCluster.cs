// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Google.Protobuf.WellKnownTypes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Agent.Internal;
using Swarm.Agent.Networking;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core.Internal;
using Swarm.EndToEnd.Testing;
using Swarm.Hosting;
using Swarm.Networking;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Networks;

/// <summary>
/// Two in-process nodes, each using its private engine's network namespace so that they act as separate machines, connected by a virtual
/// cable. The first node is the manager. The cluster has an attachable network, <c>back</c>, and a service, <c>web</c>, with one task on
/// each node.
/// </summary>
public sealed class NetworkedCluster : IAsyncLifetime
{
    public const string Back = "back";
    public const string Web = "web";
    public const int PublishedPort = 30080;

    private readonly string _home = Directory.CreateTempSubdirectory("swarm-networks-").FullName;
    private readonly string _manager = $"127.0.0.1:{ProcessCluster.FreePort()}";
    private readonly PrivateEngine?[] _engines = new PrivateEngine?[2];
    private readonly EngineContainers?[] _containers = new EngineContainers?[2];
    private readonly IHost?[] _hosts = new IHost?[2];
    private readonly ConcurrentQueue<string> _warnings = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private SwarmClient Client => _hosts[0]!.Services.GetRequiredService<SwarmClient>();

    public PrivateEngine Engine(int node) => _engines[node]!;

    public EngineContainers Containers(int node) => _containers[node]!;

    public async ValueTask InitializeAsync()
    {
        await Task.WhenAll(
            Enumerable
                .Range(0, 2)
                .Select(async node =>
                {
                    PrivateEngine engine = await PrivateEngine.StartAsync(new PrivateEngineOptions { Name = $"host{node}" }, Cancel);
                    _engines[node] = engine;
                    _containers[node] = new EngineContainers(engine);
                })
        );
        await Engine(0).ConnectAsync(AddressOf(0) + "/24", Engine(1), AddressOf(1) + "/24", Cancel);
        await StartNodeAsync(0);
        await StartNodeAsync(1);
        await Eventually.TrueAsync("two nodes are READY", async () =>
            (await Client.Nodes.ListAsync(cancellationToken: Cancel)).Count(static n => n.Status.State == NodeStatus.Types.State.Ready) == 2
        );

        Network back = await Client.Networks.CreateAsync(
            new NetworkSpec
            {
                Annotations = new Annotations { Name = Back },
                Attachable = true,
            },
            Cancel
        );
        var container = new ContainerSpec { Image = PrivateEngine.Image, Args = { "web" } };
        var spec = new ServiceSpec
        {
            Annotations = new Annotations { Name = Web },
            Global = new GlobalService(),
            Task = new TaskSpec
            {
                Container = container,
                Networks = { new NetworkAttachmentConfig { Target = back.Id } },
                Restart = new RestartPolicy { Condition = RestartPolicy.Types.RestartCondition.Any, Delay = new Duration() },
            },
            Endpoint = new EndpointSpec
            {
                Ports =
                {
                    new PortConfig { PublishedPort = PublishedPort, TargetPort = 80 },
                },
            },
        };
        await Client.Services.CreateAsync(spec, cancellationToken: Cancel);
        await UntilServiceRunsAsync();
    }

    public async ValueTask DisposeAsync()
    {
        // The containers are still running, so without this call the networks would be left behind on this machine.
        foreach (IHost host in _hosts.OfType<IHost>())
        {
            await host.Services.GetRequiredService<INodeNetworks>().ClearAsync();
        }

        await StopNodeAsync(1);
        await StopNodeAsync(0);
        for (int node = 0; node < 2; node++)
        {
            _containers[node]?.Dispose();
            if (_engines[node] is { } engine)
            {
                await engine.DisposeAsync();
            }
        }

        Directory.Delete(_home, recursive: true);
    }

    /// <summary>Restarts a node. Its containers keep running.</summary>
    public async Task RestartNodeAsync(int node, Func<Task>? whileStopped = null)
    {
        await StopNodeAsync(node);
        try
        {
            await (whileStopped?.Invoke() ?? Task.CompletedTask);
        }
        finally
        {
            await StartNodeAsync(node);
        }
    }

    /// <summary>Waits until every node is running one of the service's tasks.</summary>
    public Task UntilServiceRunsAsync() =>
        Eventually.TrueAsync(
            "both tasks of the service run",
            async () =>
                (await TasksAsync()).Count(static t =>
                    t.ServiceId.Length > 0 && t.Status.State == TaskState.Running && t.DesiredState == TaskState.Running
                ) == 2,
            async () =>
                string.Join(
                    '\n',
                    (await TasksAsync()).Select(static t => $"{t.Id} on {t.NodeId}: {t.Status.State} {t.Status.Message} {t.Status.Err}")
                )
        );

    /// <summary>Counts the attachment tasks, which only reserve addresses for standalone containers.</summary>
    public async Task<int> CountAttachmentsAsync() => (await TasksAsync()).Count(static t => t.Spec.Attachment is not null);

    /// <summary>Waits until the managers know a standalone container's ID.</summary>
    public Task UntilKnownAsync(string container) =>
        Eventually.TrueAsync($"the managers know the container {container}", async () =>
            (await TasksAsync()).Any(t => t.Spec.Attachment is not null && t.Status.Container?.ContainerId == container)
        );

    /// <summary>Waits until requests from a machine to the published port reach both tasks.</summary>
    public Task UntilPublishedAsync(int node) =>
        UntilBothRespondAsync($"port {PublishedPort} of host{node}", async () =>
            (
                await Engine(node).InNetworkAsync(Cancel, "curl", "-s", "--max-time", "5", $"http://{AddressOf(node)}:{PublishedPort}/")
            ).Output
        );

    /// <summary>Waits until a container's requests to the service name reach both tasks.</summary>
    /// <remarks>wget's -T option crashes on Debian 12.</remarks>
    public Task UntilReachableAsync(int node, string container) =>
        UntilBothRespondAsync($"{Web} in container {container}", () =>
            Containers(node).ExecuteAsync(container, "timeout", "5", "wget", "-q", "-O", "-", $"http://{Web}/")
        );

    public static string AddressOf(int node) => $"10.99.0.{node + 1}";

    private async Task UntilBothRespondAsync(string what, Func<Task<string>> request)
    {
        HashSet<string> pages = [];
        string last = "";
        await Eventually.TrueAsync(
            $"both tasks respond to {what}",
            async () =>
            {
                last = await request();
                return last.StartsWith("container ", StringComparison.Ordinal) && pages.Add(last) && pages.Count == 2;
            },
            async () => $"pages: {string.Join(' ', pages)}, last response: {last}\n{await DescribeAsync()}"
        );
    }

    private async Task<string> DescribeAsync()
    {
        List<string> lines = [.. _warnings.TakeLast(40)];
        lines.AddRange(
            (await Client.Nodes.ListAsync(cancellationToken: Cancel)).Select(static n =>
                $"balancers of {n.Description.Hostname}: {string.Join(' ', n.Attachments.SelectMany(static a => a.Addresses))}"
            )
        );
        Service web = (await Client.Services.ListAsync(cancellationToken: Cancel)).Single();
        string address = web.Endpoint.VirtualIps.Single(v => v.NetworkId == web.Spec.Task.Networks[0].Target).Addr.Split('/')[0];
        for (int node = 0; node < 2; node++)
        {
            foreach (string container in await Containers(node).FindAllAsync(Web))
            {
                lines.Add($"host{node}, {await Containers(node).DescribeAsync(container, Web, address)}");
            }
        }

        return string.Join('\n', lines);
    }

    private Task<IReadOnlyList<ClusterTask>> TasksAsync() => Client.Tasks.ListAsync(cancellationToken: Cancel);

    private async Task StartNodeAsync(int node)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        string name = $"host{node}";
        builder.Logging.AddProvider(new WarningLog(name, _warnings));
        builder
            .Services.AddSwarmNode(o =>
            {
                o.Hostname = name;
                o.StateDirectory = Path.Combine(_home, name);
                o.Addresses.Listen = _manager;
                if (node > 0)
                {
                    o.Cluster.JoinAddress = _manager;
                    o.Cluster.JoinToken = _hosts[0]!
                        .Services.GetRequiredService<SwarmNode>()
                        .Manager!.Writer.Committed.All<Cluster>()
                        .Single()
                        .RootCa.JoinTokens.Worker;
                }

                o.Tasks.StopOnShutdown = false;
                o.Placement.EngineLabels[ReportedAddress.DataPathLabel] = AddressOf(node);
            })
            .UseDockerExecutor(o =>
            {
                o.Endpoint = Engine(node).Endpoint;
                o.CallTimeout = TestLimits.Hang;
                o.SecretsDirectory = Path.Combine(Engine(node).Root, "secrets");
            });
        builder.Services.AddSingleton<INodeNetworks>(services =>
        {
            // The node treats the network namespace in which this object is created as its machine.
            using NetworkNamespace machine = NetworkNamespace.Open(Engine(node).NetworkNamespace);
            var options = new NodeNetworksOptions
            {
                StateDirectory = Path.Combine(_home, name, "networks"),
                DockerPluginSpecDirectory = Path.Combine(Engine(node).Root, "etc", "plugins"),
            };
            return machine.Run(() => new NodeNetworks(options, services.GetRequiredService<ILoggerFactory>()));
        });
        IHost host = builder.Build();
        _hosts[node] = host;
        await host.StartAsync(Cancel);
    }

    private async Task StopNodeAsync(int node)
    {
        if (_hosts[node] is { } host)
        {
            _hosts[node] = null;
            await host.StopAsync(CancellationToken.None);
            await ((IAsyncDisposable)host).DisposeAsync();
        }
    }

    private sealed class WarningLog(string node, ConcurrentQueue<string> lines) : ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (IsEnabled(logLevel))
            {
                lines.Enqueue($"{TimeProvider.System.GetUtcNow():HH:mm:ss.fff} {node}: {formatter(state, exception)} {exception?.Message}");
            }
        }

        public void Dispose()
        {
            // There is nothing to release.
        }
    }
}
