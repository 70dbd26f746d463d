// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Load.Scale;

namespace Peers;

/// <summary>Measures job queues side by side, each on three processes.</summary>
internal static class JobScenario
{
    private const int Callers = 64;
    private const int Probes = 150;

    // A queue is warm once this many rounds in a row have failed to beat its best rate by 3%. The first rounds don't count, because the
    // rate stays flat for as long as the JIT compiler is behind.
    private const int FlatRounds = 3;
    private const int MinWarmUpRounds = 10;
    private const int MaxWarmUpRounds = 25;

    public static async Task RunAsync(IReadOnlyList<string> setups, TimeSpan roundTime, CancellationToken stop)
    {
        var comparison = new Comparison();
        var clusters = new List<JobCluster>();
        try
        {
            var rates = new Dictionary<JobCluster, double>();
            foreach (string setup in setups)
            {
                var cluster = new JobCluster(setup, stop);
                clusters.Add(cluster);
                await cluster.StartAsync();
                rates[cluster] = await WarmUpAsync(cluster, roundTime);
            }

            // Interleave the queues so that drift in machine speed affects them all. The idle ones use little CPU time.
            for (int run = 0; run < Comparison.Runs; run++)
            {
                foreach (JobCluster cluster in clusters)
                {
                    double rate = await MeasureRateAsync(cluster, rates[cluster] * roundTime.TotalSeconds);
                    comparison.Add($"empty jobs per second, {Callers} callers", cluster.Setup, rate);
                    comparison.Add("from enqueue to start, idle, ms", cluster.Setup, await MeasureLatencyAsync(cluster, stop));
                }
            }

            clusters.ForEach(static cluster => cluster.VerifyReplication());
        }
        finally
        {
            clusters.ForEach(static cluster => cluster.Dispose());
        }

        comparison.Print();
    }

    private static async Task<double> WarmUpAsync(JobCluster cluster, TimeSpan roundTime)
    {
        for (int i = 0; i < HostGroup.Size; i++)
        {
            await cluster.Hosts.CallAsync(i, "callers", (Callers + i) / HostGroup.Size);
        }

        List<double> rates = [await MeasureRateAsync(cluster, 2 * Callers)];
        for (int flat = 0; flat < FlatRounds && rates.Count < MaxWarmUpRounds; )
        {
            double rate = await MeasureRateAsync(cluster, rates[^1] * roundTime.TotalSeconds);
            flat = rates.Count < MinWarmUpRounds || rate > 1.03 * rates.Max() ? 0 : flat + 1;
            rates.Add(rate);
        }

        Console.WriteLine($"{cluster.Setup} warmed up at {string.Join("; ", rates.Select(static rate => $"{rate:N0}"))} jobs per second");
        return rates[^1];
    }

    // Rounds are sized by job count. Callers can far outpace handlers, so a time limit on the callers would not bound a round.
    private static async Task<double> MeasureRateAsync(JobCluster cluster, double jobs)
    {
        int jobsOfCaller = (int)Math.Ceiling(jobs / Callers);
        var time = Stopwatch.StartNew();
        await cluster.Hosts.CallAllAsync("enqueue", jobsOfCaller);
        await cluster.WaitForJobsAsync(Callers * jobsOfCaller);
        return Callers * jobsOfCaller / time.Elapsed.TotalSeconds;
    }

    private static async Task<double> MeasureLatencyAsync(JobCluster cluster, CancellationToken stop)
    {
        await cluster.Hosts.CallAllAsync("forget-latencies");
        for (int probe = 0; probe < Probes; probe++)
        {
            await cluster.Hosts.CallAsync(probe % HostGroup.Size, "probe");

            // A queue records a job's completion after the handler returns. Pause so that it is idle for the next job.
            await Task.Delay(10, stop);
            await cluster.WaitForJobsAsync(1);
        }

        return (await cluster.Hosts.CallAllAsync("latency")).Where(double.IsFinite).Median();
    }
}
