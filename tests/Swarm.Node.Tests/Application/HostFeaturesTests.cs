// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Runtime;

namespace Swarm.Hosting.Tests;

/// <summary>Tests what a node provides to its application, and what the host provides to tasks.</summary>
public sealed class HostFeaturesTests : IDisposable
{
    private readonly TemporaryDirectory _temporary = new();

    public void Dispose() => _temporary.Dispose();

    [Fact]
    public async Task Work_HasAScopeConfigurationAndTheCluster_AndIsDrainedWhenTheHostStops()
    {
        var seen = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        bool ended = false;
        var scoped = new List<Scoped>();
        HostApplicationBuilder builder = Builder();
        builder.Configuration["greeting"] = "good day";
        builder.Services.AddScoped(_ =>
        {
            var made = new Scoped();
            scoped.Add(made);
            return made;
        });
        builder.Services.AddHealthChecks().AddSwarmNode();
        Node(builder, work => work.Register("work", async (context, stop) =>
                {
                    context.Services.GetRequiredService<Scoped>();
                    string word = context.Services.GetRequiredService<IConfiguration>()["greeting"]!;
                    int nodes = (await context.Services.GetRequiredService<SwarmClient>().Nodes.ListAsync(cancellationToken: stop)).Count;
                    seen.TrySetResult($"{word}, {nodes}");
                    try
                    {
                        await Task.Delay(Timeout.InfiniteTimeSpan, context.Time, stop);
                    }
                    finally
                    {
                        ended = true;
                    }
                }))
            .DeclareService(Service("work"));
        using IHost host = builder.Build();
        HealthCheckService health = host.Services.GetRequiredService<HealthCheckService>();
        Assert.Equal(HealthStatus.Unhealthy, (await health.CheckHealthAsync(TestContext.Current.CancellationToken)).Status);

        await host.StartAsync(TestContext.Current.CancellationToken);

        Assert.Equal("good day, 1", await seen.Task.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken));
        HealthReport report = await health.CheckHealthAsync(TestContext.Current.CancellationToken);
        Assert.Equal(HealthStatus.Healthy, report.Status);
        Assert.False(Assert.Single(scoped).IsDisposed);
        await host.StopAsync(TestContext.Current.CancellationToken);
        Assert.True(ended);
        Assert.True(scoped[0].IsDisposed);
        Assert.Equal(HealthStatus.Unhealthy, (await health.CheckHealthAsync(TestContext.Current.CancellationToken)).Status);
    }

    [Fact]
    public async Task Work_ItsLogHasWhatItLogsThroughTheHost_AndItsConfigurationTheHostsSection()
    {
        HostApplicationBuilder builder = Builder();
        builder.Configuration["Swarm:Work:work:word"] = "good day";
        Node(builder, work => work.Register("work", (context, _) =>
                {
                    context
                        .Services.GetRequiredService<ILoggerFactory>()
                        .CreateLogger("Shop")
                        .LogInformation("{Word} {Colour}", context.Configuration["word"], context.Configuration["colour"]);
                    return Task.CompletedTask;
                }))
            .DeclareService(Service("work", new InProcessSpec { Name = "work", Settings = { ["colour"] = "blue" } }));
        using IHost host = builder.Build();
        await host.StartAsync(TestContext.Current.CancellationToken);
        SwarmClient client = host.Services.GetRequiredService<SwarmClient>();
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        limit.CancelAfter(TestLimits.Hang);

        await Eventually.TrueAsync(() => host.Services.GetRequiredService<SwarmNode>().Status.IsReady);
        Api.Objects.Service service = Assert.Single(await client.Services.ListAsync(cancellationToken: limit.Token));
        string? line = null;
        await foreach (
            LogMessage message in client.Logs.ReadAsync(
                new LogSelector { ServiceIds = { service.Id } },
                new LogSubscriptionOptions { Follow = true },
                limit.Token
            )
        )
        {
            line = message.Data.ToStringUtf8();
            break;
        }

        Assert.Equal("info: Shop[0]: good day blue", line?.TrimEnd('\n'));

        await host.StopAsync(TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task Logs_PositiveTail_SelectsTheLastLines()
    {
        var written = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        HostApplicationBuilder builder = Builder();
        Node(builder, work => work.Register("work", (context, stop) =>
                {
                    ILogger logger = context.Services.GetRequiredService<ILoggerFactory>().CreateLogger("Shop");
                    Array.ForEach([1, 2, 3, 4, 5], line => logger.LogWarning("{Line}", line));
                    written.TrySetResult();
                    return Task.Delay(Timeout.InfiniteTimeSpan, context.Time, stop);
                }))
            .DeclareService(Service("work", new InProcessSpec { Name = "work" }));
        using IHost host = builder.Build();
        await host.StartAsync(TestContext.Current.CancellationToken);
        SwarmClient client = host.Services.GetRequiredService<SwarmClient>();
        var selector = new LogSelector { ServiceIds = { (await client.Services.ResolveAsync("work")).Id } };
        await written.Task.WaitAsync(TestLimits.Hang);
        await client.Services.WaitAsync("work");
        var options = new LogSubscriptionOptions { Tail = 2 };

        List<LogMessage> lines = await client.Logs.ReadAsync(selector, options).ToListAsync();

        Assert.Equal(["warn: Shop[0]: 4", "warn: Shop[0]: 5"], lines.Select(static line => line.Data.ToStringUtf8().TrimEnd('\n')));
        Assert.Equal(2, options.Tail);
        await host.StopAsync(TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task Logs_LinesWrittenTogether_TravelAsABlockExceptToSwarmKitReaders()
    {
        string[] written = [.. Enumerable.Range(0, 900).Select(static i => $"{i}\n")];
        HostApplicationBuilder builder = Builder();
        Node(builder, work => work.Register("work", (context, stop) =>
                {
                    context.WriteLine(string.Concat(written).TrimEnd());
                    return Task.Delay(Timeout.InfiniteTimeSpan, context.Time, stop);
                }))
            .DeclareService(Service("work", new InProcessSpec { Name = "work" }));
        using IHost host = builder.Build();
        await host.StartAsync(TestContext.Current.CancellationToken);
        SwarmClient client = host.Services.GetRequiredService<SwarmClient>();
        var selector = new LogSelector { ServiceIds = { (await client.Services.ResolveAsync("work")).Id } };
        using var limit = new CancellationTokenSource(TestLimits.Hang);

        List<LogMessage> lines = await client
            .Logs.ReadAsync(selector, new LogSubscriptionOptions { Follow = true }, limit.Token)
            .Take(written.Length)
            .ToListAsync();
        using var call = new Logs.LogsClient(client.Invoker).SubscribeLogs(new SubscribeLogsRequest { Selector = selector });
        List<LogMessage> plain = [];
        while (await call.ResponseStream.MoveNext(limit.Token))
        {
            plain.AddRange(call.ResponseStream.Current.Messages);
        }

        Assert.Equal(written, lines.Select(static line => line.Data.ToStringUtf8()));
        Assert.Same(lines[0].Context, lines[^1].Context);
        Assert.Equal(lines, plain);
        await host.StopAsync(TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task Metrics_SayWhatTheClusterHolds()
    {
        HostApplicationBuilder builder = Builder();
        Node(builder, _ => { });
        using IHost host = builder.Build();
        var values = new ConcurrentDictionary<string, double>();
        using var listener = new MeterListener
        {
            InstrumentPublished = (instrument, l) =>
            {
                if (instrument.Meter.Name == "Swarm.Hosting" && instrument.Meter.Scope == host.Services.GetRequiredService<IMeterFactory>())
                {
                    l.EnableMeasurementEvents(instrument);
                }
            },
        };
        listener.SetMeasurementEventCallback<long>((instrument, value, _, _) => values[instrument.Name] = value);
        listener.SetMeasurementEventCallback<double>((instrument, value, _, _) => values[instrument.Name] = value);
        listener.Start();
        await host.StartAsync(TestContext.Current.CancellationToken);
        SwarmNode node = host.Services.GetRequiredService<SwarmNode>();

        await Eventually.TrueAsync(() => node.Status.IsReady);

        listener.RecordObservableInstruments();

        Assert.Equal(1, values["swarm.node.ready"]);
        Assert.Equal(1, values["swarm.manager.leading"]);
        Assert.Equal(1, values["swarm.cluster.nodes"]);
        Assert.Equal(1, values["swarm.node.sessions.opened"]);
        Assert.InRange(values["swarm.node.certificate.remaining"], 1, SwarmDefaults.NodeCertificateExpiry.TotalSeconds);
        await host.StopAsync(TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task Client_BeforeTheNodeRuns_SaysSo()
    {
        HostApplicationBuilder builder = Builder();
        Node(builder, _ => { });
        using IHost host = builder.Build();

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() =>
            host.Services.GetRequiredService<SwarmClient>().Nodes.ListAsync(cancellationToken: TestContext.Current.CancellationToken)
        );

        Assert.Equal(SwarmErrorCode.Unavailable, e.Code);
    }

    [Fact]
    public async Task Stop_WhileTheNodeWaitsForItsCluster_EndsTheHostWithoutAnError()
    {
        HostApplicationBuilder builder = Builder();
        Node(builder, _ => { });
        builder.Services.Configure<SwarmNodeOptions>(o =>
        {
            o.Addresses.Listen = AddSwarmNodeTests.FreeAddress();
            o.Peers = [o.Addresses.Listen, AddSwarmNodeTests.FreeAddress()];
            o.Secret = PeersTests.Secret;
        });
        using IHost host = builder.Build();
        SwarmNode node = host.Services.GetRequiredService<SwarmNode>();
        IHostApplicationLifetime lifetime = host.Services.GetRequiredService<IHostApplicationLifetime>();

        Task run = host.RunAsync(TestContext.Current.CancellationToken);
        await Eventually.TrueAsync(() => node.Status.Phase == SwarmNodePhase.Starting);
        lifetime.StopApplication();

        await run.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
        Assert.Equal(SwarmNodePhase.Stopped, node.Status.Phase);
    }

    [Fact]
    public void Client_WhileItsNodeIsStarting_WaitsForIt()
    {
        using var world = new NodeWorld();
        world.Run(async () =>
        {
            SwarmNode node = world.Node(world.AddMachine("a"));
            Task start = node.StartAsync();
            while (node.Status.Phase == SwarmNodePhase.New)
            {
                await Task.Yield();
            }

            Assert.Equal(SwarmNodePhase.Starting, node.Status.Phase);
            Assert.Single(await node.Client.Nodes.ListAsync(cancellationToken: TestContext.Current.CancellationToken));
            await start;
        });
    }

    [Fact]
    public void Client_OnAWorker_WorksIfTheClusterAllowsIt()
    {
        using var world = new NodeWorld();
        world.Run(async () =>
        {
            SwarmNode manager = await world.StartAsync(world.AddMachine("a"));
            SwarmNode worker = await world.StartAsync(world.AddMachine("b"), NodeWorld.WorkerOf(manager));

            Task ReadAsync() => worker.Client.Nodes.ListAsync(cancellationToken: TestContext.Current.CancellationToken);
            Task WriteAsync() => worker.Client.Nodes.RemoveAsync("nothing", cancellationToken: TestContext.Current.CancellationToken);

            SwarmException e = await Assert.ThrowsAsync<SwarmException>(ReadAsync);
            Assert.Equal(SwarmErrorCode.PermissionDenied, e.Code);
            Assert.EndsWith("swarmctl cluster update default --worker-clients read-only", e.Message, StringComparison.Ordinal);

            await AllowAsync(WorkerClients.ReadOnly);
            await ReadAsync();
            e = await Assert.ThrowsAsync<SwarmException>(WriteAsync);
            Assert.Equal(SwarmErrorCode.PermissionDenied, e.Code);
            Assert.EndsWith("swarmctl cluster update default --worker-clients full", e.Message, StringComparison.Ordinal);

            await AllowAsync(WorkerClients.Full);
            Assert.Equal(SwarmErrorCode.NotFound, (await Assert.ThrowsAsync<SwarmException>(WriteAsync)).Code);

            Task AllowAsync(string value) =>
                manager.Client.Clusters.UpdateAsync(
                    manager.ClusterId,
                    spec => spec.Annotations.Labels[WorkerClients.Label] = value,
                    cancellationToken: TestContext.Current.CancellationToken
                );
        });
    }

    private static ServiceSpec Service(string name, InProcessSpec? spec = null) =>
        new()
        {
            Annotations = new Annotations { Name = name },
            Task = new TaskSpec { Generic = InProcessExecutor.Pack(spec ?? new InProcessSpec { Name = name }) },
            Replicated = new ReplicatedService { Replicas = 1 },
        };

    private static HostApplicationBuilder Builder()
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        return builder;
    }

    private ISwarmBuilder Node(HostApplicationBuilder builder, Action<InProcessExecutor> register) =>
        builder
            .Services.AddFixedIds()
            .AddSwarmNode(o =>
            {
                o.StateDirectory = _temporary.At("state");
                o.Storage.IsEphemeral = false; // The tests may run in a container.
                o.Addresses.Listen = AddSwarmNodeTests.FreeAddress();
            })
            .UseInProcessExecutor(register);

    private sealed class Scoped : IDisposable
    {
        public bool IsDisposed { get; private set; }

        public void Dispose() => IsDisposed = true;
    }
}
