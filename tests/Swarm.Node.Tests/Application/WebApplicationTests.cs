// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Diagnostics.HealthChecks;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Core;
using Swarm.Jobs;
using Swarm.Runtime;

namespace Swarm.Hosting.Tests;

/// <summary>Tests node startup in a host with a web server.</summary>
public sealed class WebApplicationTests : IDisposable
{
    private readonly TemporaryDirectory _temporary = new();
    private readonly string[] _peers = [AddSwarmNodeTests.FreeAddress(), AddSwarmNodeTests.FreeAddress()];
    private readonly HttpClient _http = new() { Timeout = TestLimits.Hang };

    public void Dispose()
    {
        _http.Dispose();
        _temporary.Dispose();
    }

    [Fact]
    public async Task Node_WaitsForItsCluster_HealthSaysWhy_AndAStopIsNoError()
    {
        (WebApplication app, string url) = Build("two");
        Task run = app.RunAsync();

        await RespondsAsync($"{url}/health", "Unhealthy\nmissing peers");
        Assert.Equal("Unhealthy", await GetAsync($"{url}/public"));
        app.Lifetime.StopApplication();

        await run.WaitAsync(TestLimits.Hang);
    }

    [Fact]
    public async Task Start_ClusterAppearsLater_ReturnsWithARunningNode()
    {
        (WebApplication two, string url) = Build("two");
        await using (two)
        {
            Task start = two.StartAsync();
            await RespondsAsync($"{url}/health", "Unhealthy\nmissing peers");
            Assert.False(start.IsCompleted);

            await using WebApplication one = Build("one").App;
            await one.StartAsync();
            await start.WaitAsync(TestLimits.Hang);

            Assert.Equal(SwarmNodePhase.Running, two.Services.GetRequiredService<SwarmNode>().Status.Phase);
            await Eventually.TrueAsync("the node is healthy", async () => await GetAsync($"{url}/health") == "Healthy");
            await two.StopAsync();
            await one.StopAsync();
        }
    }

    [Fact]
    public async Task Start_NodeCannotJoin_ThrowsItsError()
    {
        await using WebApplication app = Build("two", timeout: TimeSpan.FromSeconds(1)).App;

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => app.StartAsync());

        Assert.Contains("missing peers", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Start_NodeNeedsNoOtherMachine_LaterServicesFindItRunning()
    {
        await using WebApplication app = Build("alone").App;

        await app.StartAsync();

        Assert.Equal(SwarmNodePhase.Running, app.Services.GetServices<IHostedService>().OfType<LaterService>().Single().Found);
        await app.StopAsync();
    }

    [Fact]
    public async Task Run_StopWhileANodeStartsAlone_IsNoError()
    {
        WebApplication? app = null;
        app = Build("alone", new StoppingLog(() => app!.Lifetime.StopApplication())).App;

        await app.RunAsync().WaitAsync(TestLimits.Hang);
    }

    [Fact]
    public async Task Stop_WhileARequestIsInFlight_TheRequestCanEnqueueAndTakeALock()
    {
        var entered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        (WebApplication app, string url) = Build("alone", add: static node =>
            node.AddJob<Late, LateHandler>()
                .AddLocks()
                .Services.Configure<HostOptions>(static host => host.ShutdownTimeout = TestLimits.Hang)
        );
        await using (app)
        {
            app.MapGet("/late", async (HttpContext http, IJobClient jobs, IJobManager manager, IClusterLocks locks) =>
            {
                // Kestrel cancels this token when it begins to shut down, and then waits for the request.
                CancellationToken closing = http
                    .Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>()
                    .ConnectionClosedRequested;
                entered.SetResult();
                await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, closing)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                try
                {
                    EnqueueResult job = await jobs.EnqueueAsync(new Late());
                    await using IClusterLock held = await locks.AcquireAsync("late");
                    return $"job: {(await manager.FindAsync(job.Id))?.State}, lock: {held.IsHeld}";
                }
                catch (SwarmException e)
                {
                    return e.Message;
                }
            });
            await app.StartAsync();
            Task<string> response = GetAsync($"{url}/late");
            await entered.Task.WaitAsync(TestLimits.Hang);

            await app.StopAsync();

            Assert.Equal("job: Waiting, lock: True", await response);
        }
    }

    // Only an in-process call can release the lease of a killed process.
    [Fact]
    public async Task Restart_NodeIsAlone_GetsItsLeaseWithoutACallOverTls()
    {
        var calls = new ConcurrentQueue<string>();
        for (int start = 0; start < 2; start++)
        {
            await using WebApplication app = Build("alone", new CallLog(calls), add: static node => node.AddLocks()).App;
            await app.StartAsync();
            await (await app.Services.GetRequiredService<IClusterLocks>().AcquireAsync("import")).DisposeAsync();
            await app.StopAsync();
        }

        Assert.Empty(calls);
    }

    private (WebApplication App, string Url) Build(
        string name,
        ILoggerProvider? log = null,
        TimeSpan? timeout = null,
        Action<ISwarmBuilder>? add = null
    )
    {
        string url = $"http://{AddSwarmNodeTests.FreeAddress()}";
        WebApplicationBuilder builder = WebApplication.CreateBuilder();
        builder.Logging.ClearProviders().AddProvider(log ?? NullLoggerProvider.Instance).SetMinimumLevel(LogLevel.Debug);
        builder.WebHost.UseUrls(url);
        builder.Services.AddHealthChecks().AddSwarmNode();
        ISwarmBuilder swarm = builder
            .Services.AddFixedIds()
            .AddSwarmNode(node =>
            {
                node.Hostname = name;
                node.StateDirectory = _temporary.At(name);
                node.Addresses.Listen = _peers[name == "one" ? 0 : 1];
                node.Cluster.Timeout = timeout ?? Timeout.InfiniteTimeSpan;
                if (name != "alone")
                {
                    node.Peers = _peers;
                    node.Secret = PeersTests.Secret;
                    node.Cluster.Managers = 1;
                }
            })
            .UseInProcessExecutor(static _ => { });
        add?.Invoke(swarm);
        builder.Services.AddHostedService(static s => new LaterService(s.GetRequiredService<SwarmNode>()));
        WebApplication app = builder.Build();
        app.MapHealthChecks("/health");
        app.MapHealthChecks("/public", new HealthCheckOptions());
        return (app, url);
    }

    private Task RespondsAsync(string url, string start) =>
        Eventually.TrueAsync(
            $"{url} responds '{start}'",
            async () => (await GetAsync(url)).StartsWith(start, StringComparison.Ordinal),
            () => GetAsync(url)
        );

    private async Task<string> GetAsync(string url)
    {
        try
        {
            using HttpResponseMessage response = await _http.GetAsync(new Uri(url));
            string text = await response.Content.ReadAsStringAsync();
            bool isUnhealthy = text.StartsWith("Unhealthy", StringComparison.Ordinal);
            Assert.Equal(isUnhealthy ? HttpStatusCode.ServiceUnavailable : HttpStatusCode.OK, response.StatusCode);
            return text;
        }
        catch (HttpRequestException e)
        {
            // The web server is not listening yet.
            return e.Message;
        }
    }

    private sealed record Late;

    private sealed class LateHandler : IJobHandler<Late>
    {
        public Task HandleAsync(Late job, JobAttempt attempt, CancellationToken cancellationToken) => Task.CompletedTask;
    }

    /// <summary>Stops the host when the node logs its first line, which happens while the node is still starting.</summary>
    private sealed class StoppingLog(Action stop) : ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) => categoryName == typeof(SwarmNode).FullName ? this : NullLogger.Instance;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) => stop();

        public void Dispose() { }
    }

    /// <summary>Collects the web servers' request logs.</summary>
    private sealed class CallLog(ConcurrentQueue<string> calls) : ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) =>
            categoryName == "Microsoft.AspNetCore.Hosting.Diagnostics" ? this : NullLogger.Instance;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (formatter(state, exception) is var text && text.StartsWith("Request starting", StringComparison.Ordinal))
            {
                calls.Enqueue(text);
            }
        }

        public void Dispose() { }
    }

    private sealed class LaterService(SwarmNode node) : IHostedService
    {
        public SwarmNodePhase Found { get; private set; }

        public Task StartAsync(CancellationToken cancellationToken)
        {
            Found = node.Status.Phase;
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
