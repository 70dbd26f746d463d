// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using PuppeteerSharp;
using Swarm.Api.Ext;
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.Jobs;
using Swarm.Runtime;
using Swarm.Testing;

namespace Swarm.DashboardPage.Tests.Simulation;

/// <summary>
/// Three in-process hosts of an application, with real jobs and some injected faults. The last manager serves the dashboard.
/// </summary>
public sealed class FaultyShop : IAsyncLifetime
{
    private readonly Chromium _browser = new();
    private WebApplication _site = null!;

    internal TestCluster Cluster { get; private set; } = null!;

    internal string Address => _site.Urls.Single();

    internal IJobClient Jobs => Get<IJobClient>();

    internal int Managers { get; init; } = 3;

    internal Action<ISwarmBuilder> More { get; init; } = static _ => { };

    public async ValueTask InitializeAsync()
    {
        Cluster = await TestCluster.StartAsync(
            new TestClusterOptions
            {
                Managers = Managers,
                DetectsMutation = false,
                Workers = 3 - Managers,
                ConfigureNode = Configure,
            }
        );
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>().AddSingleton(Cluster.Nodes[Managers - 1].Node!.Client);

        // A user behind a proxy can make changes only through a policy.
        builder.Services.AddAuthorizationBuilder().AddPolicy("anyone", static policy => policy.RequireAssertion(static _ => true));
        _site = builder.Build();
        _site
            .MapSwarmDashboard(configure: static options =>
            {
                options.TraceUrl = "https://traces.example/{traceId}";
                options.ChangePolicy = "anyone";
            })
            .AllowAnonymous()
            .RequireHost("127.0.0.1:*");
        await _site.StartAsync();
        await PlantAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _browser.DisposeAsync();
        await _site.DisposeAsync();
        await Cluster.DisposeAsync();
    }

    internal T Get<T>()
        where T : notnull => Cluster.Nodes[Managers - 1].Services.GetRequiredService<T>();

    internal Task<Tab> OpenAsync(string page = "", ViewPortOptions? screen = null, bool isDark = false) =>
        Tab.OpenAsync(_browser, page.StartsWith("http", StringComparison.Ordinal) ? page : $"{Address}/swarm/#/{page}", screen, isDark);

    internal Task WaitAsync(string queue, Func<WorkSummary, bool> condition) =>
        Eventually.TrueAsync($"the jobs of {queue} have their states", async () =>
            condition(await Cluster.Client.Work.ResolveAsync(queue))
        );

    /// <summary>Generates statistics for the past hour, for screenshots.</summary>
    internal Task AddPastAsync() => Cluster.Writer.SubmitAsync("test", static tx =>
        {
            long now = ClaimRecords.FindWork(tx, "job/sendmail")!.Minute.StartMs;
            for (int ago = 1; ago < 60; ago++)
            {
                long start = now - (ago * HistoryRecords.MinuteMs);
                long jobs = 520 + (long)(140 * Math.Sin(ago / 7.0)) + (ago * 37 % 60);
                uint waiting = (uint)Math.Max(ago * 13 % 25, 480 - (Math.Abs(ago - 22) * 70));
                var period = new JobPeriod
                {
                    StartMs = start,
                    Succeeded = jobs,
                    Retried = ago is > 19 and < 27 ? waiting / 4 : 0,
                    Attempts = jobs,
                    DurationMs = jobs * 40,
                    WaitedMs = jobs * waiting * 20,
                    MaxWaiting = waiting,
                };
                HistoryRecords.Write(tx, HistoryRecords.GetId(HistorySeries.Minutes, "job/sendmail", start), new() { Period = period });
            }
        });

    private void Configure(ISwarmBuilder node)
    {
        node.AddJob<SendMail, Handlers>(static job => job.Retry.MaxRetries = 0)
            .AddJobQueue("bulk", static queue => queue.Limits.MaxConcurrencyPerPartition = 1)
            .AddJob<Export, Handlers>(static job => job.Queue = "bulk")
            .AddJob<Invoices, Handlers>()
            .AddKeyedWork<TenantSync>("tenant");
        More(node);
    }

    private async Task PlantAsync()
    {
        await Get<IKeySet<TenantSync>>().SetAsync(Enumerable.Range(1, 60).Select(static i => $"tenant-{i}.example"));
        await Get<IJobSchedules>().SetAsync("invoices", "30 2 * * *", new Invoices(), new() { TimeZone = "Asia/Tokyo" });
        await Get<IJobSchedules>().SetAsync("reminders", "0 9 29 2 *", new Invoices());
        await Cluster.Client.Schedules.TriggerAsync("invoices");
        using (new System.Diagnostics.Activity("checkout").Start())
        {
            await Jobs.EnqueueManyAsync(
                Enumerable.Range(1, 700).Select(static order => new SendMail(order, $"customer-{order}@example.org")),
                static mail =>
                    new()
                    {
                        UniqueKey = $"mail-{mail.Order}",
                        Headers = new Dictionary<string, string> { ["culture"] = "de-AT" },
                    }
            );
        }

        await Jobs.EnqueueManyAsync(Enumerable.Range(1, 320).Select(static number => new Export(number)), static export =>
            new() { UniqueKey = $"export-{export.Number}", Partition = export.Number <= 300 ? "globex" : "acme" }
        );
        await WaitAsync("sendmail", static queue => queue is { Waiting: 0, Running: 0, Failed: 500 });
        await WaitAsync("export", static queue => queue.Running == 2);
        await Eventually.TrueAsync("the invoices have run", async () =>
            await Cluster.Client.Schedules.FindAsync("invoices") is { LastRun.State: JobState.Succeeded }
        );
    }

    internal sealed record SendMail(int Order, string To);

    internal sealed record Export(int Number);

    internal sealed record Invoices;

    private sealed class Handlers : IJobHandler<SendMail>, IJobHandler<Export>, IJobHandler<Invoices>
    {
        public Task HandleAsync(SendMail job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            try
            {
                return job.Order switch
                {
                    < 0 => throw new FormatException(job.To),
                    317 => throw new FormatException($"The address {job.To} has no mailbox."),
                    <= 500 => throw new TimeoutException($"The mail server did not accept order {job.Order} in time."),
                    _ => Task.CompletedTask,
                };
            }
            catch (Exception e)
            {
                throw new InvalidOperationException("See the inner exception for details.", e);
            }
        }

        public Task HandleAsync(Export job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            attempt.ReportProgress(0.4, "4,000 of 10,000 rows");
            return Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, cancellationToken);
        }

        public Task HandleAsync(Invoices job, JobAttempt attempt, CancellationToken cancellationToken) =>
            Task.Delay(TimeSpan.FromSeconds(1.2), TimeProvider.System, cancellationToken);
    }

    private sealed class TenantSync : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
            Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, stoppingToken);
    }
}
