// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Load.Hosts;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Jobs;

namespace Load.ClaimLoad;

/// <summary>Extends the job workload with keys, locks, rate limits and schedules for <see cref="ClaimScenario"/>.</summary>
/// <remarks>With a storage limit of 0, the host keeps the default limits.</remarks>
internal sealed class ClaimHost(string directory, string address, string peers, long storageMebibytes)
    : SwarmJobHost(directory, address, peers)
{
    private const string KeyPrefix = "tenant-";

    private static readonly HttpClient Http = new();
    private static int _starts;
    private static int _stops;

    private readonly string _holdersPath = Path.Combine(Path.GetDirectoryName(directory)!, "holders");
    private readonly GcPauses _pauses = new();

    private IJobClient Jobs => Services.GetRequiredService<IJobClient>();

    private IJobManager Manager => Services.GetRequiredService<IJobManager>();

    private IJobSchedules Schedules => Services.GetRequiredService<IJobSchedules>();

    private IKeySet<Tenant> Tenants => Services.GetRequiredService<IKeySet<Tenant>>();

    private IClusterLocks Locks => Services.GetRequiredService<IClusterLocks>();

    private SwarmNode Node => Services.GetRequiredService<SwarmNode>();

    protected override void Configure(HostApplicationBuilder builder)
    {
        builder.Logging.AddFilter<LostLeaseCounter>(category: null, LogLevel.Warning);
        builder.Services.AddSingleton<ILoggerProvider, LostLeaseCounter>().AddSingleton(_ => new KeyHolders(_holdersPath));
        if (storageMebibytes > 0)
        {
            builder.Services.Configure<LeaseOptions>(leases => leases.MaxStorageBytes = storageMebibytes * 1024 * 1024);
            builder.Services.Configure<JobOptions>(static job => job.MaxJobs = 5_000_000);
        }

        AddNode(builder)
            .AddJobQueue("api", static queue => queue.Limits.Rate = JobRate.PerSecond(LimitedApi.CallsPerSecond))
            .AddJob<ApiCall, ApiCallHandler>(static job => job.Queue = "api")
            .AddJobQueue("import", static _ => { })
            .AddJob<Import, ImportHandler>(static job => job.Queue = "import")
            .AddKeyedWork<Tenant>("tenant")
            .AddLocks();
    }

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
                return await FillAsync(count);
            case "import":
                await Manager.PauseKindAsync("import");
                await Jobs.EnqueueManyAsync(Enumerable.Range(0, count).Select(static row => new Import(row)));
                await Manager.ResumeKindAsync("import");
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
                return await SetKeysAsync(count);
            case "collect":
                TimeSpan used = Environment.CpuUsage.TotalTime;
                GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: true, compacting: true);
                return (Environment.CpuUsage.TotalTime - used).TotalSeconds;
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
            "lost" => Services.GetServices<ILoggerProvider>().OfType<LostLeaseCounter>().Single().Count,
            "overlaps" => Services.GetRequiredService<KeyHolders>().Overlaps,
            "resources" => Node.Manager?.Writer.Committed.Count<Swarm.Api.Objects.Resource>() ?? 0,
            "longest-pause" => _pauses.LongestSeconds,
            "memory" => Environment.WorkingSet / 1024.0 / 1024,
            "heap" => GC.GetGCMemoryInfo(GCKind.FullBlocking).PromotedBytes / 1024.0 / 1024,
            _ => null,
        };

    // Returns the number of stored jobs, which is lower than requested if a limit was reached.
    private async Task<double> FillAsync(int count)
    {
        try
        {
            foreach (Mail[] mails in Enumerable.Repeat(new Mail(Sent: 0), count).Chunk(100_000))
            {
                await Jobs.EnqueueManyAsync(mails);
            }

            return count;
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.ResourceExhausted)
        {
            Console.Error.WriteLine(e.Message);
            return (await Manager.GetStatisticsAsync(TimeSpan.FromMinutes(1))).Single(static kind => kind.Kind == "mail").Waiting;
        }
    }

    // Returns the number of stored keys, which is lower than requested if a limit was reached.
    private async Task<double> SetKeysAsync(int count)
    {
        try
        {
            await Tenants.SetAsync(Enumerable.Range(0, count).Select(static i => $"{KeyPrefix}{i}.example.com"));
            return count;
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.ResourceExhausted)
        {
            Console.Error.WriteLine(e.Message);
            return (await Tenants.ListAsync()).Count;
        }
    }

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

    internal sealed record Import(int Row);

    internal sealed class ImportHandler : IJobHandler<Import>
    {
        public Task HandleAsync(Import job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            CountHandled();
            return Task.CompletedTask;
        }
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

    internal sealed class Tenant(KeyContext context, KeyHolders holders) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            int key = int.Parse(context.Key.AsSpan()[KeyPrefix.Length..context.Key.IndexOf('.', StringComparison.Ordinal)], provider: null);
            holders.Enter(key);
            Interlocked.Increment(ref _starts);
            await Task.Delay(Timeout.Infinite, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            holders.Exit(key);
            Interlocked.Increment(ref _stops);
        }
    }
}
