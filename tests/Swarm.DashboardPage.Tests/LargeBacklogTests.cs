// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.DashboardPage.Tests.Simulation;
using Swarm.Jobs;

namespace Swarm.DashboardPage.Tests;

/// <summary>
/// Opens the dashboard with 500,000 waiting jobs and up to 100,000 failed jobs, each with a distinct error. Timings go to the test output.
/// </summary>
public sealed class LargeBacklogTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const int Chunk = 10_000;
    private const int Rounds = 192;
    private const int JobsInRound = 10_000;

    private static readonly string[] Pages =
    [
        "",
        "work?range=day",
        "queues",
        "failures",
        "failures?page=10000",
        "schedules",
        "hosts",
        "work/job%2Fexport",
        "work/job%2Fexport/waiting",
        "work/job%2Fexport/waiting?partition=nobody",
        "work/job%2Fsendmail",
        "work/job%2Fsendmail/failed",
        "work/job%2Fsendmail/failed?error=mailbox",
        "job/job%2Fsendmail/mail-317",
    ];

    private readonly SemaphoreSlim _pings = new(0);
    private FaultyShop _shop = null!;

    private string[] Leases =>
        [.. _shop.Cluster.State.ResourcesByKind(ClaimRecords.LeaseKind).Select(static lease => lease.Id).Order(StringComparer.Ordinal)];

    public ValueTask InitializeAsync()
    {
        _shop = new()
        {
            Managers = 1,
            More = node =>
                node.AddJobQueue("pings", static queue => queue.Concurrency = 100)
                    .AddJob<Ping, PingHandler>(static job => job.Queue = "pings")
                    .Services.AddSingleton(_pings)
                    .Configure<LeaseOptions>(static leases => leases.MaxStorageBytes = 320 * 1024 * 1024),
        };
        return _shop.InitializeAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _shop.DisposeAsync();
        _pings.Dispose();
    }

    [Fact]
    public async Task EachPage_LoadsFewBytes_AndCostsNoLease()
    {
        for (int first = 0; first < 500_000; first += Chunk)
        {
            await _shop.Jobs.EnqueueManyAsync(
                Enumerable.Range(first, Chunk).Select(static number => new FaultyShop.Export(number)),
                static export => new() { UniqueKey = $"{export.Number}", Partition = export.Number % 3 == 0 ? "acme" : "globex" }
            );
        }

        await FailAsync(0, 50_000);
        string[] leases = Leases;
        await VisitAsync();
        await CompareRatesAsync();
        Assert.Equal(leases, Leases);

        await FailAsync(50_000, 50_000);
        await VisitAsync();
        var history = new Api.Ext.JobHistory.JobHistoryClient(_shop.Cluster.Client.Invoker);
        Assert.Equal(100_002u, (await history.ListCausesAsync(new() { Limit = 1 })).Total);
    }

    private async Task FailAsync(int start, int count)
    {
        for (int first = start; first < start + count; first += Chunk)
        {
            await _shop.Jobs.EnqueueManyAsync(
                Enumerable
                    .Range(first, Chunk)
                    .Select(static i => new FaultyShop.SendMail(-1, string.Concat($"{i}".Select(static c => (char)(c + 'a' - '0')))))
            );
            await _shop.WaitAsync("sendmail", queue => queue.Failed == 500 + first + Chunk);
        }
    }

    private async Task VisitAsync()
    {
        const string LargestResponse =
            "() => Math.max(...performance.getEntriesByType('resource').filter(r => r.name.includes('/api/')).map(r => r.decodedBodySize))";
        await using Tab tab = await _shop.OpenAsync("keys");
        await tab.SeeAsync("td");
        foreach (string page in Pages)
        {
            output.WriteLine($"{await tab.ShowAsync(page):0} ms: #/{page}");
            await tab.SeeNoneAsync("main p.error");
        }

        long start = Stopwatch.GetTimestamp();
        await tab.FillAsync("#find", "mail-317");
        await tab.SeeAsync("#found li", "mail-317");
        output.WriteLine($"{Stopwatch.GetElapsedTime(start).TotalMilliseconds:0} ms: a search, with the typing");
        Assert.InRange(await tab.RunAsync<int>(LargestResponse), 1_000, 64_000);
        Assert.Empty(tab.Errors);
    }

    // The browser would compete with the hosts for CPU, so its requests are replayed without it. A round is much shorter than the
    // five-second polling interval, so this overstates their cost. Machine speed drifts, so many short rounds alternate.
    private async Task CompareRatesAsync()
    {
        string[] requests = await FindRequestsAsync();
        using var http = new HttpClient(
            new SocketsHttpHandler
            {
                UseProxy = false,
                MaxResponseDrainSize = 0,
                ResponseDrainTimeout = TimeSpan.Zero,
            }
        )
        {
            BaseAddress = new Uri($"{_shop.Address}/swarm/"),
        };
        var closed = new List<double>();
        var open = new List<double>();
        await RunJobsAsync(20 * JobsInRound);
        for (uint round = 0; round < Rounds; round++)
        {
            // The Thue-Morse sequence is aperiodic, so snapshots and garbage collections favor neither side.
            bool isOpen = uint.PopCount(round) % 2 == 1;
            await using Stream live = isOpen ? await http.GetStreamAsync("api/live") : Stream.Null;
            (isOpen ? open : closed).Add(await MeasureAsync(http, isOpen ? requests : []));
        }

        output.WriteLine($"jobs per second without a page: {Describe(closed)}");
        output.WriteLine($"jobs per second with the first page: {Describe(open)}");
    }

    private static string Describe(List<double> rates)
    {
        double mean = rates.Average();
        double standardError = Math.Sqrt(rates.Sum(rate => Math.Pow(rate - mean, 2)) / (rates.Count - 1) / rates.Count);
        return $"median {rates.Order().ElementAt(rates.Count / 2):0}, mean {mean:0} ± {standardError:0}";
    }

    private async Task<string[]> FindRequestsAsync()
    {
        await using Tab tab = await _shop.OpenAsync();
        await tab.SeeAsync("[aria-label='Failures'] tr");
        await tab.SeeAsync("[aria-label='Job kinds'] tr");
        await tab.SeeAsync("[aria-label='Hosts'] tr");
        string[] requests = await tab.RunAsync<string[]>(
            "() => [...new Set(performance.getEntriesByType('resource').map(r => r.name).filter(name => name.includes('/api/')))]"
        );
        Assert.Contains(requests, static request => request.Contains("/api/report", StringComparison.Ordinal));
        return requests;
    }

    private async Task<double> MeasureAsync(HttpClient http, string[] requests)
    {
        // Warm up first: opening or closing the live stream isn't part of the cost of an open page.
        await RunJobsAsync(JobsInRound / 5);
        long start = Stopwatch.GetTimestamp();
        await Task.WhenAll([RunJobsAsync(JobsInRound), .. requests.Select(request => http.GetStringAsync(request))]);
        return JobsInRound / Stopwatch.GetElapsedTime(start).TotalSeconds;
    }

    private async Task RunJobsAsync(int count)
    {
        for (int done = 0; done < count; done += 500)
        {
            await _shop.Jobs.EnqueueManyAsync(Enumerable.Repeat(new Ping(), 500));
            for (int i = 0; i < 500; i++)
            {
                await _pings.WaitAsync();
            }
        }
    }

    private sealed record Ping;

    private sealed class PingHandler(SemaphoreSlim pings) : IJobHandler<Ping>
    {
        public Task HandleAsync(Ping job, JobAttempt attempt, CancellationToken cancellationToken) => Task.FromResult(pings.Release());
    }
}
