// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Hosting;

namespace Load.ClaimLoad;

/// <summary>One process of <see cref="ClaimScenario"/>. It reads a command and a number from each line, and responds with one number.</summary>
internal sealed class ClaimHost(
    IJobClient jobs,
    JobQueues queues,
    JobSchedules schedules,
    IKeySet<ClaimHost.Tenant> tenants,
    IClusterLocks locks,
    SwarmNode node
)
{
    private static readonly HttpClient Http = new();
    private static readonly ConcurrentQueue<double> Latencies = new();
    private static int _handled;
    private static int _starts;
    private static int _stops;
    private static int _lostLeases;
    private static IClusterLock? _held;

    public static async Task<int> RunAsync(string directory, string address, string peers)
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Error).AddConsole(static console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.Services.AddSingleton<ClaimHost>();
        builder
            .Services.AddSwarmNode(options =>
            {
                options.Peers = peers.Split(',');
                options.Secret = "0123456789abcdefghijklmnopqrstuvwxyz";
                options.Hostname = Path.GetFileName(directory);
                options.Addresses.Listen = address;
                options.StateDirectory = directory;
            })
            .AddJobQueue<Mail, MailHandler>(static queue =>
            {
                queue.Concurrency = 100;
                queue.MaxJobs = 5_000_000;
            })
            .AddJobQueue<ApiCall, ApiCallHandler>(static queue => queue.Limits.Rate = JobRate.PerSecond(LimitedApi.CallsPerSecond))
            .AddKeyedWork<Tenant>("tenant")
            .AddLocks();
        using IHost host = builder.Build();
        await host.StartAsync();
        ClaimHost commands = host.Services.GetRequiredService<ClaimHost>();

        // The read blocks, so it must not use the thread pool.
        while (await Task.Factory.StartNew(Console.ReadLine, default, TaskCreationOptions.LongRunning, TaskScheduler.Default) is { } line)
        {
            string[] words = line.Split(' ');
            Console.WriteLine(await commands.ExecuteAsync(words[0], int.Parse(words[1], null)));
        }

        return 0;
    }

    public static double Median(IEnumerable<double> values)
    {
        double[] sorted = [.. values.Order()];
        return sorted[sorted.Length / 2];
    }

    private async Task<double> ExecuteAsync(string command, int count)
    {
        switch (command)
        {
            case "enqueue":
                await Task.WhenAll(Enumerable.Range(0, count).Select(_ => EnqueueAsync(ClaimScenario.RequestsOfCaller)));
                return 0;
            case "probe":
                // All processes of a machine have the same monotonic clock.
                await queues.EnqueueAndWaitAsync(new Mail(Stopwatch.GetTimestamp()));
                return 0;
            case "probe-partition":
                await queues.EnqueueAndWaitAsync(new Mail(Stopwatch.GetTimestamp()), new() { Partition = "small" });
                return 0;
            case "fill":
                foreach (Mail[] mails in Enumerable.Repeat(new Mail(Sent: 0), count).Chunk(100_000))
                {
                    await jobs.EnqueueManyAsync(mails);
                }

                return 0;
            case "fill-partitions":
                int partition = 0;
                await jobs.EnqueueManyAsync(Enumerable.Repeat(new Mail(Sent: 0), count), _ =>
                    new() { Partition = $"tenant-{partition++}" }
                );
                return 0;
            case "call":
                await jobs.EnqueueAsync(new ApiCall(Port: count));
                return 0;
            case "schedules":
                return await SetSchedulesAsync(count);
            case "pause":
                await (count == 1 ? queues.GetQueue<Mail>().PauseAsync() : queues.GetQueue<Mail>().ResumeAsync());
                return 0;
            case "keys":
                await tenants.SetAsync(Enumerable.Range(0, count).Select(static i => $"tenant-{i}.example.com"));
                return 0;
            case "hold":
                // A lock ends with the lease of its host.
                _held = await locks.AcquireAsync($"host-{Environment.ProcessId}");
                _held.Lost.Register(static () => _lostLeases++);
                return 0;
            case "lock":
                long started = Stopwatch.GetTimestamp();
                IClusterLock held = await locks.AcquireAsync("import");
                await held.DisposeAsync();
                return Stopwatch.GetElapsedTime(started).TotalMilliseconds;
            default:
                return Read(command);
        }
    }

    private double Read(string name) =>
        name switch
        {
            "manager" => node.Manager is null ? 0 : 1,
            "leader" => node.Manager is { Writer.IsLeading: true } ? 1 : 0,
            "handled" => _handled,
            "running" => _starts - _stops,
            "lost" => _lostLeases,
            "resources" => node.Manager?.Writer.Committed.Count<Swarm.Api.Objects.Resource>() ?? 0,
            "latency" => Median(Latencies),
            "slowest" => Latencies.DefaultIfEmpty().Max(),
            "pauses" => GC.GetTotalPauseDuration().TotalSeconds,
            "memory" => Environment.WorkingSet / 1024.0 / 1024,
            "heap" => GC.GetTotalMemory(forceFullCollection: true) / 1024.0 / 1024,
            _ => throw new ArgumentException(name),
        };

    private async Task EnqueueAsync(int requests)
    {
        for (int i = 0; i < requests; i++)
        {
            await jobs.EnqueueAsync(new Mail(Sent: 0));
        }
    }

    // Returns their common time, in seconds since 1970. It leaves half a millisecond for each call.
    private async Task<double> SetSchedulesAsync(int count)
    {
        DateTimeOffset due = DateTimeOffset.UtcNow.AddSeconds(5 + (count / 2_000));
        string cron = $"{due.Second} {due.Minute} {due.Hour} * * *";
        foreach (int[] tenantsOfCall in Enumerable.Range(0, count).Chunk(1_000))
        {
            await Task.WhenAll(tenantsOfCall.Select(tenant => schedules.SetAsync($"tenant-{tenant}", cron, new Mail(Sent: 0))));
        }

        return due.ToUnixTimeSeconds();
    }

    internal sealed record Mail(long Sent);

    internal sealed record ApiCall(int Port);

    internal sealed class ApiCallHandler : IJobHandler<ApiCall>
    {
        public async Task HandleAsync(ApiCall job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            await Http.GetStringAsync(new Uri($"http://127.0.0.1:{job.Port}/"), cancellationToken);
            Interlocked.Increment(ref _handled);
        }
    }

    internal sealed class MailHandler : IJobHandler<Mail>
    {
        public Task HandleAsync(Mail job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            if (job.Sent > 0)
            {
                Latencies.Enqueue(Stopwatch.GetElapsedTime(job.Sent).TotalMilliseconds);
            }

            Interlocked.Increment(ref _handled);
            return Task.CompletedTask;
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
