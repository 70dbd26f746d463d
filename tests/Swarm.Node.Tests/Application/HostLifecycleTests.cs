// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Jobs;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>Tests startup and shutdown edge cases on a real .NET host with a job.</summary>
public sealed class HostLifecycleTests : IDisposable
{
    private readonly TemporaryDirectory _temporary = new();
    private readonly Probe _probe = new();

    public void Dispose() => _temporary.Dispose();

    [Fact]
    public async Task LockAndEnqueue_WorkBeforeTheHostStarts_AndTheJobRunsAfterIt()
    {
        using IHost host = Build();

        await using (await host.Services.GetRequiredService<IClusterLocks>().AcquireAsync("migration"))
        {
            await EnqueueAsync(host);
            Assert.Equal(JobWaitReason.NoReadyHost, (await FindAsync(host)).WaitReason);
        }

        await host.StartAsync();
        await _probe.Started.Task.WaitAsync(TestLimits.Hang);
        await host.StopAsync();
    }

    [Fact]
    public async Task ProgramOnlyTakesALock_AndIsDisposed_TheNextOneGetsTheDirectoryAndTheLock()
    {
        for (int run = 0; run < 2; run++)
        {
            using IHost host = Build();
            Assert.NotNull(await host.Services.GetRequiredService<IClusterLocks>().TryAcquireAsync("migration"));
        }
    }

    // quartznet#1123: shutdown threw after another service failed to start.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task AnotherServiceFailsToStart_ItsErrorArrives_AndNoJobHasRun(bool isFirst)
    {
        using IHost host = Build(services =>
            services.Insert(
                isFirst ? 0 : services.Count,
                ServiceDescriptor.Singleton<IHostedService>(s => new Starter(async stop =>
                {
                    await s.GetRequiredService<IJobClient>().EnqueueAsync(new Work(), null, stop);
                    throw new IOException("no database");
                }))
            )
        );

        await Assert.ThrowsAsync<IOException>(() => host.StartAsync());
        await host.StopAsync().WaitAsync(TestLimits.Hang);

        Assert.False(_probe.Started.Task.IsCompleted);
    }

    // solid_queue#755: a worker missed SIGTERM during startup and picked up jobs.
    [Fact]
    public async Task StopDuringTheStartOfAnotherService_NoJobRuns()
    {
        IHost host = Build(static services =>
            services.AddSingleton<IHostedService>(static s => new Starter(async stop =>
            {
                await s.GetRequiredService<IJobClient>().EnqueueAsync(new Work(), null, stop);
                s.GetRequiredService<IHostApplicationLifetime>().StopApplication();
            }))
        );

        await host.RunAsync().WaitAsync(TestLimits.Hang);

        Assert.False(_probe.Started.Task.IsCompleted);
    }

    // quartznet#3701: RunAsync and StopAsync both stopped the services, concurrently.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task TwoStopsAtTheSameTime_BothWaitForTheJob(bool isConcurrent)
    {
        using IHost host = Build(services =>
            services.Configure<HostOptions>(options => options.ServicesStartConcurrently = options.ServicesStopConcurrently = isConcurrent)
        );
        await StartRequestAsync(host);

        await Task.WhenAll(StopAsync(), StopAsync()).WaitAsync(TestLimits.Hang);

        async Task StopAsync()
        {
            await Task.Run(() => host.StopAsync());
            Assert.True(_probe.Ended.Task.IsCompleted);
        }
    }

    // Hangfire#2074: a job got an ObjectDisposedException after a WebApplicationFactory was disposed.
    [Fact]
    public async Task HostIsDisposedWithoutAStop_TheJobIsCanceled_AndHasNotFailed()
    {
        for (int run = 0; run < 4; run++)
        {
            _probe.Started = new(TaskCreationOptions.RunContinuationsAsynchronously);
            using IHost host = Build();
            await StartRequestAsync(host);
            Assert.True(await FindAsync(host) is { Id: "work:a", State: JobState.Running, Failures: 0, Error: null });
        }

        Assert.True(_probe.Ended.Task.IsCompleted);
    }

    [Fact]
    public async Task SecondHostInTheSameProcess_FailsAtOnce_AndNamesTheLineForTests()
    {
        using IHost first = Build();
        using IHost second = Build();
        await first.StartAsync();

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => second.StartAsync());

        Assert.Contains("UseSwarmTestNode()", error.Message, StringComparison.Ordinal);
        await first.StopAsync();
    }

    [Fact]
    public async Task AnotherProcessHasTheDirectory_TheStartWaitsForIt_OrFailsAfterTheTimeout()
    {
        string directory = Directory.CreateDirectory(_temporary.At("node")).FullName;
        using var other = new FileStream(Path.Combine(directory, "lock"), FileMode.Create, FileAccess.ReadWrite, FileShare.None);
        using IHost impatient = Build(static s =>
            s.Configure<SwarmNodeOptions>(static node => node.Storage.LockTimeout = TimeSpan.FromSeconds(0.2))
        );
        var log = new LogRecorder();
        using IHost patient = Build(services => services.AddSingleton<Microsoft.Extensions.Logging.ILoggerProvider>(log));

        await Assert.ThrowsAsync<SwarmException>(() => impatient.StartAsync());
        Task start = Task.Run(() => patient.StartAsync());
        await Eventually.TrueAsync(() => log.Lines.Any(static line => line.Contains("for it to exit", StringComparison.Ordinal)));
        await other.DisposeAsync();

        await start.WaitAsync(TestLimits.Hang);
        await patient.StopAsync();
    }

    [Fact]
    public async Task StopWhileAnotherProcessHasTheDirectory_EndsTheWait()
    {
        string directory = Directory.CreateDirectory(_temporary.At("node")).FullName;
        using var other = new FileStream(Path.Combine(directory, "lock"), FileMode.Create, FileAccess.ReadWrite, FileShare.None);
        var log = new LogRecorder();
        using IHost host = Build(services => services.AddSingleton<Microsoft.Extensions.Logging.ILoggerProvider>(log));
        IHostApplicationLifetime lifetime = host.Services.GetRequiredService<IHostApplicationLifetime>();
        Task start = Task.Run(() => host.StartAsync());
        await Eventually.TrueAsync(() => log.Lines.Any(static line => line.Contains("for it to exit", StringComparison.Ordinal)));

        lifetime.StopApplication();

        await start.WaitAsync(TestLimits.Hang);
        SwarmClient swarm = host.Services.GetRequiredService<SwarmClient>();
        CancellationToken stopping = lifetime.ApplicationStopping;
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => swarm.Nodes.ListAsync(cancellationToken: stopping));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => swarm.RunAsync(RunBuilder.Image("any"), new RunOptions(), stopping));
        await host.StopAsync();
        string placeholder = host.Services.GetRequiredService<NodeStateDirectory>().Path;
        await ((IAsyncDisposable)host).DisposeAsync();
        Assert.False(Directory.Exists(placeholder));
        Assert.Equal([other.Name], Directory.GetFileSystemEntries(directory));
    }

    [Fact]
    public async Task NormalStops_AreNotedInTheDirectory_AndOnlyTheLastOnesStay()
    {
        string file = Path.Combine(_temporary.At("node"), "feature-jobs-stopped");
        string[] earlier = [.. Enumerable.Range(0, 8).Select(static i => $"earlier{i}")];
        Directory.CreateDirectory(_temporary.At("node"));
        await File.WriteAllLinesAsync(file, earlier);
        using IHost host = Build();
        await host.StartAsync();

        await host.StopAsync();

        string[] noted = await File.ReadAllLinesAsync(file);
        Assert.Equal([.. earlier[1..], host.Services.GetRequiredService<ClaimRunner>().ProcessId], noted);
    }

    [Fact]
    public async Task StopCannotBeNotedInTheDirectory_TheLogSaysSo_AndTheHostStops()
    {
        var log = new LogRecorder();
        using IHost host = Build(services => services.AddSingleton<Microsoft.Extensions.Logging.ILoggerProvider>(log));
        await StartRequestAsync(host);
        Directory.CreateDirectory(Path.Combine(_temporary.At("node"), "feature-jobs-stopped"));

        await host.StopAsync().WaitAsync(TestLimits.Hang);

        await Eventually.TrueAsync(() => log.Lines.Any(static line => line.Contains("record the shutdown", StringComparison.Ordinal)));
        Assert.True(_probe.Ended.Task.IsCompleted);
    }

    private static Task<EnqueueResult> EnqueueAsync(IHost host) =>
        host.Services.GetRequiredService<IJobClient>().EnqueueAsync(new Work(), new() { UniqueKey = "a" });

    private static async Task<JobInfo> FindAsync(IHost host) =>
        (await host.Services.GetRequiredService<IJobManager>().FindAsync("work:a"))!;

    private async Task StartRequestAsync(IHost host)
    {
        await host.StartAsync();
        await EnqueueAsync(host);
        await _probe.Started.Task.WaitAsync(TestLimits.Hang);
    }

    private IHost Build(Action<IServiceCollection>? configure = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder
            .Services.AddSingleton(_probe)
            .AddSingleton<CertificateIssuer>(TestIssuer.Instance)
            .AddSwarmNode(node => node.StateDirectory = _temporary.At("node"))
            .AddJob<Work, Handler>(static job => (job.ShutdownGrace, job.Retry.MaxRetries) = (TimeSpan.FromSeconds(0.2), 0))
            .AddLocks();
        configure?.Invoke(builder.Services);
        return builder.Build();
    }

    private sealed record Work;

    private sealed class Probe
    {
        public TaskCompletionSource Started { get; set; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Ended { get; } = new();
    }

    private sealed class Handler(Probe probe) : IJobHandler<Work>
    {
        public async Task HandleAsync(Work job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            probe.Started.TrySetResult();
            try
            {
                await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, cancellationToken);
            }
            finally
            {
                probe.Ended.TrySetResult();
            }
        }
    }

    private sealed class Starter(Func<CancellationToken, Task> start) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => start(cancellationToken);

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
