// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Api.Ext;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Runtime;

namespace Swarm.Hosting.Tests.Claims;

/// <summary>
/// Tests host startup and shutdown order in simulated time, with an application service registered before or after the node.
/// </summary>
public sealed class StartAndStopTests : IDisposable
{
    private readonly ClaimWorld _world = new() { OnMail = static run => run.WorkAsync(3_600) };
    private readonly List<string> _events = [];

    private delegate Task Step(Caller caller, TimeProvider time, CancellationToken cancellationToken);

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Migration_GetsALockAndEnqueues_AndAllWorkStartsAfterIt(bool isFirst)
    {
        _world.OnMail = _ => NoteAsync("job");
        _world.OnTenant = _ => NoteAsync("key");
        Use(isFirst, start: async (caller, time, stop) =>
        {
            await using IClusterLock held = await caller.Locks.AcquireAsync("migration", stop);
            await caller.Jobs.EnqueueAsync(new Mail("seed"), null, stop);
            await caller.Keys.AddAsync("tenant", stop);
            await Task.Delay(TimeSpan.FromSeconds(20), time, stop);
            _events.Add("migrated");
        });
        Action<ISwarmBuilder> application = _world.Application;
        _world.Application = node =>
            application(
                node.UseInProcessExecutor(executor => executor.Register("task", (_, _) => NoteAsync("task")))
                    .DeclareService(Core.ServiceBuilder.Replicated("task", 1).Work("task").Build())
            );

        _world.Start(hosts: 1);

        Assert.Equal("migrated", _events[0]);
        Assert.Equal(["job", "key", "migrated", "task"], _events.Distinct().Order(StringComparer.Ordinal));
    }

    [Fact]
    public void AfterAPowerFailure_ALockAtTheStartWaitsForTheOtherHosts()
    {
        _world.Start().Machines.ForEach(host => _world.Kill(host));
        Use(isFirst: true, start: static async (caller, _, stop) =>
            await (await caller.Locks.AcquireAsync("migration", stop)).DisposeAsync()
        );

        _world.Start(_world.Machines[0]);
        _world.RunFor(50);
        _world.Start(_world.Machines[1]);

        _world.Await(_world.Machines[0].Started);
    }

    // Hangfire#2497: no jobs ran because another service never returned from StartAsync.
    [Theory]
    [InlineData(false, 65, "the application has not started after a minute")]
    [InlineData(true, 15, "during startup, but jobs run only after startup completes")]
    public void StartThatNeverEnds_IsReported(bool waitsForARequest, int seconds, string problem)
    {
        Use(isFirst: false, start: (caller, time, stop) =>
            waitsForARequest
                ? caller.Jobs.EnqueueAndWaitAsync(new Mail("seed"), null, stop)
                : Task.Delay(Timeout.InfiniteTimeSpan, time, stop)
        );

        SimulatedMachine host = _world.AddHost(waits: false);
        _world.RunFor(seconds);

        Assert.Contains(problem, host.Health.Description, StringComparison.Ordinal);
        Assert.Equal(1, _world.Logged(problem));
    }

    // MassTransit#4451: a consumer could not publish during shutdown. solid_queue#568: heartbeats stopped before the jobs finished.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Stop_AJobKeepsItsLeaseItsLockAndAllServices_AndTheyCanStillEnqueue(bool isFirst)
    {
        _world.OnMail = async run =>
        {
            await using IClusterLock held = await run.Caller.Locks.AcquireAsync(run.To, run.Stop);
            await Task.Delay(TimeSpan.FromSeconds(40), run.Host.Host.Time, held.Lost);
            await run.Caller.Jobs.EnqueueAsync(new Mail("from the handler"), null, run.Stop);
            _events.Add("job ended");
        };
        _world.WithQueue(static queue => queue.Concurrency = 0).Start();
        Use(isFirst, grace: 60, timeout: 90, stop: async (caller, _, stop) =>
        {
            await using IClusterLock held = await caller.Locks.AcquireAsync("last", stop);
            await caller.Jobs.EnqueueAsync(new Mail("from the service"), null, stop);
            _events.Add("service stopped");
        });
        _world.Start(hosts: 4).Enqueue("a");
        _world.RunFor(1);

        _world.Stop(_world.Machines[3]);

        // Hangfire#2070: a worker picked up new jobs after SIGTERM.
        Assert.Equal(["job ended", "service stopped"], _events);
        Assert.Equal((1, 3), (_world.Mails.Count, _world.Claims("job/mail").Length));
    }

    [Theory]
    [InlineData(300, 8, 0, 4)]
    [InlineData(300, 30, 0, 20)]
    [InlineData(300, 30, 1_000, 20)]
    [InlineData(30, 30, 1_000, 20)]
    [InlineData(300, 1, 1_000, 0.5)]
    [InlineData(0, 1, 0, 0)]
    [InlineData(5, 300, 1_000, 5)]
    public void Stop_WithAnyTimeouts_CancelsAllTokensInTime_AndReleasesTheLease(
        int grace,
        int timeout,
        int serviceSeconds,
        double cancelledAt
    )
    {
        _world.WithQueue(static queue => queue.Concurrency = 0).Start();
        Use(isFirst: false, grace: grace, timeout: timeout, stop: async (_, time, stop) =>
            await Task.Delay(TimeSpan.FromSeconds(serviceSeconds), time, stop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext)
        );
        _world.Start(hosts: 4).Enqueue("a");
        IClusterLock held = _world.Call(3, static c => c.Locks.AcquireAsync("web job"));
        held.Lost.Register(() => _ = held.DisposeAsync().AsTask());
        _world.RunFor(12);
        SimulatedMachine host = _world.Machines[3];
        DateTimeOffset start = _world.Loop.Now;

        Task stopped = host.Host.Create("stop").RunAsync(host.Program.StopAsync);

        Assert.InRange(_world.Until(() => _world.Mails[0].Stop.IsCancellationRequested), cancelledAt, cancelledAt + 0.1);
        _world.Until(() => held.Lost.IsCancellationRequested);
        Assert.InRange((_world.Loop.Now - start).TotalSeconds, 0, timeout);
        _world.Await(stopped);
        _world.RunFor(0.1);
        Assert.DoesNotContain(ClaimRecords.GetAllLeases(_world.State), lease => lease.NodeId == host.Node.NodeId);
        Assert.True(_world.Claims("job/mail") is [{ State: Claim.Types.State.Waiting, Failures: 0, Crashes: null }]);
    }

    [Fact]
    public void HandlerIgnoresItsToken_TheHostEndsBeforeItsTimeout_AndHasWarnedOfTheShortGrace()
    {
        _world.OnMail = static run => run.HangAsync(3_600);
        Use(isFirst: true, grace: 60);
        _world.Start(hosts: 1).Enqueue("a");
        SimulatedMachine host = _world.Machines[0];

        Task stopped = host.Host.Create("stop").RunAsync(host.Program.StopAsync);

        Assert.InRange(_world.Until(() => stopped.IsCompleted), 25, 29);
        Assert.Equal(1, _world.Logged("jobs of the job kind 'mail' get only 20s"));
    }

    [Fact]
    public void StopWhileTheStartWaitsForTheCluster_TheCallIsCanceled()
    {
        _world.Start().Machines.ForEach(host => _world.Kill(host));
        Use(isFirst: true, start: static (caller, _, _) => caller.Jobs.EnqueueAsync(new Mail("seed"), null, CancellationToken.None));
        SimulatedMachine host = _world.Machines[0];
        _world.Start(host);
        _world.RunFor(20);

        host.Program.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();

        Assert.ThrowsAny<OperationCanceledException>(() => _world.Await(host.Started));
    }

    // bullmq#2430: close() hung after losing Redis.
    [Fact]
    public void QuorumIsLostDuringTheStop_TheHostEndsInTime()
    {
        _world.With(static job => job.ShutdownGrace = TimeSpan.FromMinutes(5)).Start().Enqueue("a");
        _world.RunFor(12);
        SimulatedMachine host = _world.Mails[0].Host;
        Task stopped = host.Host.Create("stop").RunAsync(host.Program.StopAsync);
        _world.RunFor(1);

        _world.Network.Isolate(host.Name);

        Assert.InRange(_world.Until(() => stopped.IsCompleted), 0, 29);
    }

    [Fact]
    public void HandlerThrowsDuringTheStop_BeforeItsTokenIsCanceled_ThisIsNoFailure()
    {
        _world.OnMail = static run =>
            (run with { Stop = run.Caller.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping }).WorkAsync(3_600);
        _world.With(static job => job.Retry.MaxRetries = 0).Start().Enqueue("a");
        _world.RunFor(1);

        _world.Stop(_world.Mails[0].Host);

        _world.Until(() => _world.Mails.Count == 2);
        Assert.Equal(1, _world.Mails[1].Attempt.Number);
    }

    private Task NoteAsync(string text)
    {
        _events.Add(text);
        return Task.CompletedTask;
    }

    private void Use(bool isFirst, Step? start = null, Step? stop = null, int grace = 5, int timeout = 30) =>
        _world.With(
            job => job.ShutdownGrace = TimeSpan.FromSeconds(grace),
            services =>
            {
                services.Configure<HostOptions>(host => host.ShutdownTimeout = TimeSpan.FromSeconds(timeout));
                services.Insert(
                    isFirst ? 0 : services.Count,
                    ServiceDescriptor.Singleton<IHostedService>(s => new Service(s, start, stop))
                );
            }
        );

    private sealed class Service(IServiceProvider services, Step? start, Step? stop) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => RunAsync(start, cancellationToken);

        public Task StopAsync(CancellationToken cancellationToken) => RunAsync(stop, cancellationToken);

        private Task RunAsync(Step? step, CancellationToken cancellationToken) =>
            step?.Invoke(new Caller(services), services.GetRequiredService<TimeProvider>(), cancellationToken) ?? Task.CompletedTask;
    }
}
