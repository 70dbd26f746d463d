// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Manager;
using Swarm.Raft.Storage;
using Swarm.Rpc;
using Swarm.Runtime;

namespace Swarm.Hosting.Tests;

/// <summary>Tests a node hosted in an application.</summary>
public sealed class AddSwarmNodeTests : IDisposable
{
    private readonly TemporaryDirectory _temporary = new();

    public void Dispose() => _temporary.Dispose();

    [Fact]
    public async Task Start_WrongOption_FailsBeforeAnythingIsMade()
    {
        using IHost host = Build(o => o.Cluster.JoinAddress = "127.0.0.1:1", "state");

        OptionsValidationException e = await Assert.ThrowsAsync<OptionsValidationException>(() =>
            host.StartAsync(TestContext.Current.CancellationToken)
        );

        Assert.Contains("the join token for", e.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(_temporary.At("state")));
    }

    [Fact]
    public async Task Start_WithoutExecutor_SaysWhatIsMissing()
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddFixedIds().AddSwarmNode(o => o.StateDirectory = _temporary.At("state"));
        using IHost host = builder.Build();

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => host.StartAsync(TestContext.Current.CancellationToken));

        Assert.Contains("the node has no executor", e.Message, StringComparison.Ordinal);
        Assert.Contains("UseDockerExecutor() (package Swarm.Runtime.Docker)", e.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(_temporary.At("state")), "a directory was made for a node that cannot be");
    }

    [Theory]
    [InlineData("", "", "", "0.0.0.0:4242", "the state directory is missing")]
    [InlineData("state", "", "let-me-in", "0.0.0.0:4242", "but the address of the manager to join is missing")]
    [InlineData("state", "127.0.0.1:1", "let-me-in", "0.0.0.0:4242", "join token")]
    [InlineData("state", "", "", "here", "--listen-remote-api")]
    public async Task Start_EachWrongOption_IsOneLine(string state, string address, string token, string listen, string words)
    {
        using IHost host = Build(
            o =>
            {
                o.StateDirectory = state.Length > 0 ? _temporary.At(state) : "";
                o.Cluster.JoinAddress = address;
                o.Cluster.JoinToken = token;
                o.Addresses.Listen = listen;
            },
            "state"
        );

        OptionsValidationException e = await Assert.ThrowsAsync<OptionsValidationException>(() =>
            host.StartAsync(TestContext.Current.CancellationToken)
        );

        string line = Assert.Single(e.Failures);
        Assert.Contains(words, line, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', line);
        Assert.False(Directory.Exists(_temporary.At("state")));
    }

    [Fact]
    public async Task Start_PortInUse_NamesTheOption()
    {
        string address = FreeAddress();
        using var taken = new TcpListener(IPEndPoint.Parse(address));
        taken.Start();
        using IHost host = Build(o => o.Addresses.Listen = address, "state");

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => host.StartAsync(TestContext.Current.CancellationToken));

        MessageAssert.Mentions(e.Message, "--listen-remote-api", "SwarmNodeOptions.Addresses.Listen");
    }

    [Fact]
    public async Task Start_WithoutAddress_ListensOnAFreePortOfTheLoopbackInterface()
    {
        using IHost host = Build(static _ => { }, "state");

        await host.StartAsync(TestContext.Current.CancellationToken);

        SwarmNode node = host.Services.GetRequiredService<SwarmNode>();
        await Eventually.TrueAsync(() => node.Manager!.ManagerStatuses.Members.Count == 1);
        string port = await File.ReadAllTextAsync(_temporary.At("state/port"), TestContext.Current.CancellationToken);
        Assert.Equal($"127.0.0.1:{port.Trim()}", node.Manager!.ManagerStatuses.Members[0].Addr);
        await host.StopAsync(TestContext.Current.CancellationToken);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Start_HttpsAndVolumeClients_ArriveWithTheirCalls(bool isAdded)
    {
        void Add(ISwarmBuilder node) => node.AddAutomaticHttps().AddVolumePlugin("disk", _temporary.At("plugin.sock"));
        using IHost host = Build(static _ => { }, "state", more: isAdded ? Add : null);

        await host.StartAsync(TestContext.Current.CancellationToken);

        SwarmManagerOptions manager = host.Services.GetRequiredService<IOptions<SwarmManagerOptions>>().Value;
        Agent.SwarmAgentOptions agent = host.Services.GetRequiredService<IOptions<Agent.SwarmAgentOptions>>().Value;
        Assert.Equal(isAdded, manager.OrderCertificate is not null);
        Assert.Equal(isAdded, manager.FindVolumePlugin("disk") is not null);
        Assert.Equal(isAdded, agent.FindVolumePlugin("disk") is not null);
        await host.StopAsync(TestContext.Current.CancellationToken);
    }

    // The agent rejects relative paths because storage plugins run in a different working directory.
    [Fact]
    public async Task Start_RelativeStateDirectory_VolumesHaveAnAbsolutePath()
    {
        using IHost host = Build(
            static o => o.StateDirectory = Path.GetRelativePath(Environment.CurrentDirectory, o.StateDirectory),
            "state",
            more: node => node.AddVolumePlugin("disk", _temporary.At("plugin.sock"))
        );

        await host.StartAsync(TestContext.Current.CancellationToken);

        Assert.Equal(SwarmNodeState.Manager, host.Services.GetRequiredService<SwarmNode>().Status.State);
        await host.StopAsync(TestContext.Current.CancellationToken);
    }

    /// <summary>
    /// The agent connects to its manager locally. With that address, other nodes would look for its tasks on their own machines.
    /// </summary>
    [Fact]
    public async Task Start_ManagerWithAnAddressForOthers_ItsNodeHasThisAddress()
    {
        using IHost host = Build(
            static o =>
            {
                o.Addresses.Listen = FreeAddress();
                o.Addresses.Advertise = "192.0.2.7:4242";
            },
            "state"
        );

        await host.StartAsync(TestContext.Current.CancellationToken);

        SwarmNode node = host.Services.GetRequiredService<SwarmNode>();
        await Eventually.TrueAsync(() => node.Manager!.Writer.Committed.Get<Node>(node.NodeId)?.Status?.Addr == "192.0.2.7");
        await host.StopAsync(TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task Start_DeclaredServiceNotValid_NamesTheService()
    {
        var spec = new ServiceSpec { Annotations = new Annotations { Name = "zz" } };
        using IHost host = Build(o => o.Addresses.Listen = FreeAddress(), "state", more: node => node.DeclareService(spec));

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => host.StartAsync(TestContext.Current.CancellationToken));

        Assert.Equal(SwarmErrorCode.InvalidArgument, e.Code);
        Assert.StartsWith("cannot create the declared service 'zz': ", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Executor_ThatIsOnlyAsyncDisposable_IsDisposedOnceWithTheHost_AndBeforeTheDirectoryIsFree()
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        string state = _temporary.At("state");
        builder
            .Services.AddFixedIds()
            .AddSwarmNode(o =>
            {
                o.StateDirectory = state;
                o.Addresses.Listen = FreeAddress();
            });
        builder.Services.AddSingleton<IExecutor>(new AsyncExecutorFactory(state).Make);
        IHost host = builder.Build();
        await host.StartAsync(TestContext.Current.CancellationToken);
        var executor = (AsyncExecutor)host.Services.GetServices<IExecutor>().Single();
        await host.StopAsync(TestContext.Current.CancellationToken);
        Assert.Equal(0, executor.Disposals);

        host.Dispose();

        Assert.Equal(1, executor.Disposals);
        Assert.True(executor.DirectoryWasHeld, "another node could have started while this one's executor still ended");
    }

    [Fact]
    public void TwoCalls_ConfigureOneNode()
    {
        var services = new ServiceCollection();
        services.AddSwarmNode(o => o.Hostname = "a");
        services.AddSwarmNode(o => o.StateDirectory = "/x").UseInProcessExecutor(_ => { });

        Assert.Single(services, s => s.ServiceType == typeof(SwarmNode));
        Assert.Single(services, s => s.ServiceType == typeof(IHostedService));
        using ServiceProvider provider = services.BuildServiceProvider();
        SwarmNodeOptions options = provider.GetRequiredService<IOptions<SwarmNodeOptions>>().Value;
        Assert.Equal(("a", "/x"), (options.Hostname, options.StateDirectory));
    }

    [Fact]
    public async Task Parts_RegisteredBefore_AreUsed()
    {
        var identity = new InMemoryNodeIdentityStore();
        var services = new ServiceCollection();
        services.AddLogging().AddFixedIds();
        services.AddSingleton<INodeIdentityStore>(identity);
        services.AddSingleton(new ManagerStateDirectory("/state", new SimulatedDisk(1)));
        services.AddSingleton<Agent.TaskStateStore, Agent.InMemoryTaskStateStore>();
        services
            .AddSwarmNode(o =>
            {
                o.StateDirectory = _temporary.At("state");
                o.Addresses.Listen = FreeAddress();
            })
            .UseInProcessExecutor(_ => { });
        await using ServiceProvider provider = services.BuildServiceProvider();
        SwarmNode node = provider.GetRequiredService<SwarmNode>();

        await node.StartAsync(TestContext.Current.CancellationToken);

        Assert.Equal(node.NodeId, identity.Load(null)!.NodeId);
        Assert.False(Directory.Exists(_temporary.At("state")), "nothing of this node is on disk");
    }

    [Theory]
    [InlineData("list")]
    [InlineData("DNS")]
    [InlineData("own")]
    public async Task Discovery_OfThisKind_FindsTheManager(string way)
    {
        string address = FreeAddress();
        using IHost host = Build(
            o => o.Addresses.Listen = address,
            "one",
            more: node =>
                _ = way switch
                {
                    "list" => node.UseManagers(address),
                    "DNS" => node.UseManagersFromDns("localhost", IPEndPoint.Parse(address).Port),
                    _ => node.UseManagerDiscovery(services => new OwnDiscovery(
                        services.GetRequiredService<IOptions<SwarmNodeOptions>>().Value
                    )),
                }
        );

        IManagerDiscovery discovery = host.Services.GetRequiredService<IManagerDiscovery>();

        Assert.Contains(address, await discovery.GetManagersAsync(TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task BackgroundPart_Throws_NodeStopsItsPartsAndIsUnhealthy_ApplicationContinues()
    {
        using var log = new LogRecorder();
        using IHost host = Build(
            o => o.Addresses.Listen = FreeAddress(),
            "one",
            more: node => node.Services.AddSingleton<ILoggerProvider>(log)
        );
        await host.StartAsync(TestContext.Current.CancellationToken);
        SwarmNode node = host.Services.GetRequiredService<SwarmNode>();

        host.Services.GetRequiredService<IMailboxFactory>()
            .Create("defect")
            .Post(new Action(static () => throw new FormatException("a bug")));

        await Eventually.TrueAsync(() => node.Status.Phase == SwarmNodePhase.Stopped || node.Status.State == SwarmNodeState.Failed);
        await log.LineAsync("Critical: unexpected error in node component 'defect'");
        HealthCheckResult health = SwarmNodeHealthCheck.Check(node.Status, HealthStatus.Unhealthy);
        Assert.Equal(HealthStatus.Unhealthy, health.Status);
        Assert.Contains("a bug", health.Description, StringComparison.Ordinal);
        Assert.Null(node.Manager);
        Assert.False(host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.IsCancellationRequested);
        await host.StopAsync(TestContext.Current.CancellationToken);
    }

    [Fact]
    public void TwoNodes_OnOneStateDirectory_TheSecondIsRejected()
    {
        CertificateIssuer issuer = TestIssuer.Instance;
        using var first = new NodeStateDirectory(_temporary.At("state"), issuer);

        SwarmException e = Assert.Throws<SwarmException>(() => new NodeStateDirectory(_temporary.At("state"), issuer));

        Assert.Contains("in use by another node", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task TwoHosts_OverMutualTls_RunAService_AndStopCleanly()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        string address = FreeAddress();
        string socket = _temporary.At("s");
        var started = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using IHost first = Build(
            o =>
            {
                o.Addresses.Listen = address;
                o.Addresses.ControlSocket = socket;
                o.Hostname = "one";
                o.Placement.Availability = NodeSpec.Types.Availability.Drain;
            },
            "one"
        );
        await first.StartAsync(cancellation);
        await using var client = new SwarmClient(socket);
        string token = (await client.Clusters.ResolveAsync(SwarmDefaults.ClusterName, cancellation)).RootCa.JoinTokens.Worker;
        using IHost second = Build(
            o =>
            {
                o.Cluster.JoinAddress = address;
                o.Cluster.JoinToken = token;
                o.Hostname = "two";
            },
            "two",
            executor => executor.Register("work", async (context, stop) =>
                {
                    started.TrySetResult(context.Task.NodeId);
                    var over = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                    await using CancellationTokenRegistration registration = stop.Register(() => over.TrySetResult());
                    await over.Task;
                    ended.TrySetResult();
                })
        );
        await second.StartAsync(cancellation);
        await client.Services.CreateAsync(
            new ServiceSpec
            {
                Annotations = new Annotations { Name = "work" },
                Task = new TaskSpec { Generic = InProcessExecutor.Pack(new Api.Ext.InProcessSpec { Name = "work" }) },
                Replicated = new ReplicatedService { Replicas = 1 },
            },
            cancellation
        );

        SwarmNode worker = second.Services.GetRequiredService<SwarmNode>();
        Assert.Equal(worker.NodeId, await started.Task.WaitAsync(TestLimits.Hang, cancellation));
        Assert.Null(worker.Manager);
        await second.StopAsync(cancellation);
        await ended.Task.WaitAsync(TestLimits.Hang, cancellation);
        await first.StopAsync(cancellation);
        first.Dispose();
        second.Dispose();

        Assert.False(File.Exists(socket), "the control socket is left behind");
        foreach (string name in new[] { "one", "two" })
        {
            using var free = new NodeStateDirectory(_temporary.At(name), CertificateIssuer.Default);
            Assert.NotNull(free.Load(null));
        }
    }

    private sealed class OwnDiscovery(SwarmNodeOptions options) : IManagerDiscovery
    {
        public ValueTask<IReadOnlyList<string>> GetManagersAsync(CancellationToken cancellationToken = default) =>
            new([options.Addresses.Listen]);
    }

    private sealed class AsyncExecutorFactory(string state)
    {
        public IExecutor Make(IServiceProvider services) =>
            new AsyncExecutor(new InProcessExecutor(services.GetRequiredService<IMailboxFactory>()), state);
    }

    private sealed class AsyncExecutor(IExecutor inner, string state) : IExecutor, IAsyncDisposable
    {
        public int Disposals { get; private set; }

        public bool DirectoryWasHeld { get; private set; }

        public string RuntimeName => inner.RuntimeName;

        public Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken) => inner.DescribeAsync(cancellationToken);

        public Task ConfigureAsync(Node node, CancellationToken cancellationToken) => inner.ConfigureAsync(node, cancellationToken);

        public bool CanRun(ClusterTask task) => inner.CanRun(task);

        public ITaskController CreateController(ClusterTask task, ITaskDependencies dependencies) =>
            inner.CreateController(task, dependencies);

        public Task SetNetworkBootstrapKeysAsync(IReadOnlyList<EncryptionKey> keys, CancellationToken cancellationToken) =>
            inner.SetNetworkBootstrapKeysAsync(keys, cancellationToken);

        public Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken) =>
            inner.ReconcileAsync(knownTaskIds, cancellationToken);

        public ValueTask DisposeAsync()
        {
            Disposals++;
            try
            {
                new NodeStateDirectory(state, CertificateIssuer.Default).Dispose();
            }
            catch (SwarmException)
            {
                DirectoryWasHeld = true;
            }

            return ValueTask.CompletedTask;
        }
    }

    internal static string FreeAddress() => $"127.0.0.1:{Swarm.Tests.TestPorts.Take()}";

    private IHost Build(
        Action<SwarmNodeOptions> configure,
        string directory,
        Action<InProcessExecutor>? register = null,
        Action<ISwarmBuilder>? more = null
    )
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        ISwarmBuilder node = builder
            .Services.AddFixedIds()
            .AddSwarmNode(o =>
            {
                o.StateDirectory = _temporary.At(directory);
                configure(o);
            })
            .UseInProcessExecutor(register ?? (_ => { }));
        more?.Invoke(node);
        return builder.Build();
    }
}
