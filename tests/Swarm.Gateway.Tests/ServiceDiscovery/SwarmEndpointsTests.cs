// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.ServiceDiscovery.Tests.Support;

namespace Swarm.ServiceDiscovery.Tests;

/// <summary>Tests watching an in-memory manager.</summary>
public sealed class SwarmEndpointsTests
{
    private static readonly EndpointQuery Web = new("web");

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task FindAsync_TasksChange_ReportsEachChange()
    {
        await using MemoryManager manager = await StartAsync();
        await using var endpoints = new SwarmEndpoints(manager.Client);
        SwarmEndpointList found = await endpoints.FindAsync(Web, Cancellation);
        Assert.Equal(["t1 192.0.2.1:8001"], Texts(found));
        Assert.False(found.ChangeToken.HasChanged);

        Task changed = WhenChanged(found.ChangeToken);
        await manager.CreateAsync(Make.Task("t2", "s1", "n1", reported: [Make.Port(8002, 8002)]));
        await changed;
        found = await endpoints.FindAsync(Web, Cancellation);
        Assert.Equal(["t1 192.0.2.1:8001", "t2 192.0.2.1:8002"], Texts(found));

        changed = WhenChanged(found.ChangeToken);
        await manager.WriteAsync(static tx => tx.Update(tx.Get<ClusterTask>("t1")!.WithDesiredState(TaskState.Shutdown)));
        await changed;
        Assert.Equal(["t2 192.0.2.1:8002"], Texts(await endpoints.FindAsync(Web, Cancellation)));
    }

    [Fact]
    public async Task FindAsync_PortOfAllNodes_IsBalanced()
    {
        await using MemoryManager manager = await StartAsync();
        await manager.CreateAsync(Make.Service("s2", "mesh", Make.Port(80, 8080, PortConfig.Types.PublishMode.Ingress)));
        await manager.CreateAsync(Make.Task("t2", "s2", "n1"));
        await using var endpoints = new SwarmEndpoints(manager.Client);

        Assert.True((await endpoints.FindAsync(new EndpointQuery("mesh"), Cancellation)).IsBalanced);
        Assert.False((await endpoints.FindAsync(Web, Cancellation)).IsBalanced);
    }

    [Fact]
    public async Task FindAsync_UnknownService_ReportsItsCreation()
    {
        await using MemoryManager manager = await StartAsync();
        await using var endpoints = new SwarmEndpoints(manager.Client);
        SwarmEndpointList found = await endpoints.FindAsync(new EndpointQuery("later"), Cancellation);
        Assert.Empty(found.Endpoints);

        Task changed = WhenChanged(found.ChangeToken);
        await manager.CreateAsync(Make.Service("s2", "later"));

        await changed;
    }

    [Fact]
    public async Task FindAsync_ServiceWithoutEndpoints_WarnsOnceUntilItHadEndpoints()
    {
        await using MemoryManager manager = await StartAsync();
        await manager.CreateAsync(Make.Service("s2", "pricing"));
        var log = new Warnings();
        await using var endpoints = new SwarmEndpoints(manager.Client, logger: log);
        var pricing = new EndpointQuery("pricing");

        await endpoints.FindAsync(new EndpointQuery("unknown"), Cancellation);
        await endpoints.FindAsync(Web, Cancellation);
        await endpoints.FindAsync(pricing, Cancellation);
        await endpoints.FindAsync(pricing, Cancellation);
        Assert.Matches("^service pricing has no endpoints.*: no task is running yet", Assert.Single(log.Lines));

        await manager.CreateAsync(Make.Task("t2", "s2", "n1"));
        await manager.CreateAsync(Make.Task("t3", "s2", "n1", reported: [Make.Port(8003, 8003)]));
        await Eventually.TrueAsync("there is an endpoint", async () =>
            (await endpoints.FindAsync(pricing, Cancellation)).Endpoints.Count == 1
        );
        await manager.WriteAsync(static tx => tx.Remove<ClusterTask>("t3"));
        await Eventually.TrueAsync("there is no endpoint", async () =>
            (await endpoints.FindAsync(pricing, Cancellation)).Endpoints.Count == 0
        );

        Assert.Equal(2, log.Lines.Count);
        Assert.Matches("its tasks are running but report no port.*ReportPort", log.Lines[1]);
    }

    [Fact]
    public async Task FindAsync_ByAGateway_DoesNotWarnAboutAServiceThatIsStarting()
    {
        await using MemoryManager manager = await StartAsync();
        await manager.CreateAsync(Make.Service("s2", "created"));
        await manager.CreateAsync(Make.Service("s3", "starting"));
        await manager.CreateAsync(Make.Task("t3", "s3", "n1"));
        var log = new Warnings();
        await using var endpoints = new SwarmEndpoints(manager.Client, logger: log);

        await endpoints.FindAsync(new EndpointQuery("created") { IsGateway = true }, Cancellation);
        await endpoints.FindAsync(new EndpointQuery("starting") { IsGateway = true }, Cancellation);

        Assert.Empty(log.Lines);
    }

    [Fact]
    public async Task FindAsync_ManagerStops_KeepsTheLastEndpoints()
    {
        await using MemoryManager manager = await StartAsync();
        await using var endpoints = new SwarmEndpoints(manager.Client);
        Assert.Single((await endpoints.FindAsync(Web, Cancellation)).Endpoints);

        await manager.StopWatchesAsync();

        Assert.Equal(["t1 192.0.2.1:8001"], Texts(await endpoints.FindAsync(Web, Cancellation)));
    }

    [Fact]
    public async Task FindAsync_NoManagerAtTheStart_ReturnsAfterTheLimit_AndWarns()
    {
        MemoryManager manager = await StartAsync();
        await manager.DisposeAsync();
        var log = new Warnings();
        var options = new SwarmEndpointsOptions { StartTimeout = TimeSpan.Zero };
        await using var endpoints = new SwarmEndpoints(manager.Client, options, logger: log);

        Assert.Empty((await endpoints.FindAsync(Web, Cancellation)).Endpoints);
        await Eventually.TrueAsync(() => log.Lines.Count > 0);
        MessageAssert.Mentions(log.Lines[0], "failed to watch");
    }

    [Fact]
    public async Task ListServicesAsync_LabelChanges_ReportsIt()
    {
        await using MemoryManager manager = await StartAsync();
        await using var endpoints = new SwarmEndpoints(manager.Client);
        SwarmServiceList list = await endpoints.ListServicesAsync(Cancellation);
        Assert.Equal("web", Assert.Single(list.Services).Spec.Annotations.Name);

        Task changed = WhenChanged(list.ChangeToken);
        await manager.WriteAsync(static tx =>
        {
            Service service = tx.Get<Service>("s1")!;
            ServiceSpec spec = service.Spec.Clone();
            spec.Annotations.Labels["a"] = "b";
            tx.Update(service.WithSpec(spec));
        });
        await changed;

        Assert.Equal("b", Assert.Single((await endpoints.ListServicesAsync(Cancellation)).Services).Spec.Annotations.Labels["a"]);
    }

    [Fact]
    public async Task DisposeAsync_NeverUsed_Completes()
    {
        await using MemoryManager manager = await StartAsync();

        await new SwarmEndpoints(manager.Client).DisposeAsync();
    }

    [Fact]
    public void Constructor_NegativeTimeout_IsRejected()
    {
        var options = new SwarmEndpointsOptions { StartTimeout = TimeSpan.FromSeconds(-1) };

        Assert.Contains("StartTimeout", Assert.Throws<ArgumentException>(options.Validate).Message, StringComparison.Ordinal);
    }

    private static async Task<MemoryManager> StartAsync()
    {
        MemoryManager manager = await MemoryManager.StartAsync();
        await manager.CreateAsync(Make.Node("n1", "192.0.2.1"));
        await manager.CreateAsync(Make.Service("s1", "web"));
        await manager.CreateAsync(Make.Task("t1", "s1", "n1", reported: [Make.Port(8001, 8001)]));
        return manager;
    }

    private static string[] Texts(SwarmEndpointList list) => [.. list.Endpoints.Select(static e => $"{e.Id} {e.Host}:{e.Port}")];

    private static Task WhenChanged(IChangeToken token)
    {
        var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        token.RegisterChangeCallback(_ => changed.TrySetResult(), null);
        return changed.Task.WaitAsync(TestLimits.Hang, Cancellation);
    }

    private sealed class Warnings : ILogger<SwarmEndpoints>
    {
        public List<string> Lines { get; } = [];

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel == LogLevel.Warning;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) => Lines.Add(formatter(state, exception));
    }
}
