// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Load.Hosts;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Hosting;
using Swarm.Jobs;

namespace Load.ClaimLoad;

/// <summary>Extends the job workload with keys, locks, rate limits and schedules for <see cref="ClaimScenario"/>.</summary>
internal sealed class ClaimHost(string directory, string address, string peers) : SwarmJobHost(directory, address, peers)
{
    private static readonly HttpClient Http = new();
    private static int _starts;
    private static int _stops;
    private static int _lostLeases;
    private static IClusterLock? _held;

    private IJobClient Jobs => Services.GetRequiredService<IJobClient>();

    private IJobManager Manager => Services.GetRequiredService<IJobManager>();

    private IJobSchedules Schedules => Services.GetRequiredService<IJobSchedules>();

    private IKeySet<Tenant> Tenants => Services.GetRequiredService<IKeySet<Tenant>>();

    private IClusterLocks Locks => Services.GetRequiredService<IClusterLocks>();

    private SwarmNode Node => Services.GetRequiredService<SwarmNode>();

    protected override void Configure(HostApplicationBuilder builder) =>
        AddNode(builder)
            .AddJobQueue("api", static queue => queue.Limits.Rate = JobRate.PerSecond(LimitedApi.CallsPerSecond))
            .AddJob<ApiCall, ApiCallHandler>(static job => job.Queue = "api")
            .AddKeyedWork<Tenant>("tenant")
            .AddLocks();

    protected override async Task<double> ExecuteAsync(string command, int count)
    {
        switch (command)
        {
            case "probe-and-wait":
                // The monotonic clock is shared by all processes on a machine.
                await Jobs.EnqueueAndWaitAsync(new Mail(Stopwatch.GetTimestamp()));
                return 0;
            case "probe-partition":
                await Jobs.EnqueueAndWaitAsync(new Mail(Stopwatch.GetTimestamp()), new() { Partition = "small" });
                return 0;
            case "fill":
                foreach (Mail[] mails in Enumerable.Repeat(new Mail(Sent: 0), count).Chunk(100_000))
                {
                    await Jobs.EnqueueManyAsync(mails);
                }

                return 0;
            case "fill-partitions":
                int partition = 0;
                await Jobs.EnqueueManyAsync(Enumerable.Repeat(new Mail(Sent: 0), count), _ =>
                    new() { Partition = $"tenant-{partition++}" }
                );
                return 0;
            case "call":
                await Jobs.EnqueueAsync(new ApiCall(Port: count));
                return 0;
            case "schedules":
                return await SetSchedulesAsync(count);
            case "pause":
                await (count == 1 ? Manager.PauseKindAsync("mail") : Manager.ResumeKindAsync("mail"));
                return 0;
            case "keys":
                await Tenants.SetAsync(Enumerable.Range(0, count).Select(static i => $"tenant-{i}.example.com"));
                return 0;
            case "hold":
                // The lock is lost if its host's lease expires.
                _held = await Locks.AcquireAsync($"host-{Environment.ProcessId}");
                _held.Lost.Register(static () => _lostLeases++);
                return 0;
            case "lock":
                long started = Stopwatch.GetTimestamp();
                IClusterLock held = await Locks.AcquireAsync("import");
                await held.DisposeAsync();
                return Stopwatch.GetElapsedTime(started).TotalMilliseconds;
            default:
                return Read(command) ?? await base.ExecuteAsync(command, count);
        }
    }

    private double? Read(string name) =>
        name switch
        {
            "manager" => Node.Manager is null ? 0 : 1,
            "leader" => Node.Manager is { Writer.IsLeading: true } ? 1 : 0,
            "running" => _starts - _stops,
            "lost" => _lostLeases,
            "resources" => Node.Manager?.Writer.Committed.Count<Swarm.Api.Objects.Resource>() ?? 0,
            "pauses" => GC.GetTotalPauseDuration().TotalSeconds,
            "memory" => Environment.WorkingSet / 1024.0 / 1024,
            "heap" => GC.GetTotalMemory(forceFullCollection: true) / 1024.0 / 1024,
            _ => null,
        };

    // Returns the Unix time, in seconds, at which all the schedules are due. It allows half a millisecond for creating each one.
    private async Task<double> SetSchedulesAsync(int count)
    {
        DateTimeOffset due = DateTimeOffset.UtcNow.AddSeconds(5 + (count / 2_000));
        string cron = $"{due.Second} {due.Minute} {due.Hour} * * *";
        foreach (int[] tenantsOfCall in Enumerable.Range(0, count).Chunk(1_000))
        {
            await Task.WhenAll(tenantsOfCall.Select(tenant => Schedules.SetAsync($"tenant-{tenant}", cron, new Mail(Sent: 0))));
        }

        return due.ToUnixTimeSeconds();
    }

    internal sealed record ApiCall(int Port);

    internal sealed class ApiCallHandler : IJobHandler<ApiCall>
    {
        public async Task HandleAsync(ApiCall job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            await Http.GetStringAsync(new Uri($"http://127.0.0.1:{job.Port}/"), cancellationToken);
            CountHandled();
        }
    }

    internal sealed class Tenant : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            Interlocked.Increment(ref _starts);
            await Task.Delay(Timeout.Infinite, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Interlocked.Increment(ref _stops);
        }
    }
}
