// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Load.Hosts;

namespace Load.ClaimLoad;

// Rate limits, partitions and schedules.
internal sealed partial class ClaimScenario
{
    private const int ApiCalls = 50;
    private const int SmallTenantProbes = 10;

    private int _handled;

    public static Task<int> RunLimitsAsync(string[] args)
    {
        int jobs = args.Length > 0 ? int.Parse(args[0], null) : 100_000;
        int schedules = args.Length > 1 ? int.Parse(args[1], null) : 100_000;
        return RunOnHostsAsync(scenario => scenario.MeasureLimitsAsync(jobs, schedules));
    }

    private async Task MeasureLimitsAsync(int jobs, int schedules)
    {
        await hosts.WaitAsync("manager", HostGroup.Size);
        await hosts.CallAllAsync("lock");
        Console.WriteLine("| work | result |\n|---|---|");
        await CallApiAsync();
        await MeasureSmallTenantAsync(jobs);

        var plain = new List<double>();
        var partitioned = new List<double>();
        for (int round = 0; round < Rounds; round++)
        {
            plain.Add(await MeasureBacklogAsync("fill", jobs));
            partitioned.Add(await MeasureBacklogAsync("fill-partitions", jobs));
        }

        Console.WriteLine($"| jobs per second from a backlog of {jobs:N0} | {plain.Median():N0} |");
        Console.WriteLine($"| the same, each in its own partition | {partitioned.Median():N0} |");
        if (schedules > 0)
        {
            await MeasureSchedulesAsync(schedules);
        }
    }

    private async Task CallApiAsync()
    {
        await using LimitedApi api = await LimitedApi.StartAsync();
        var time = Stopwatch.StartNew();
        await Task.WhenAll(
            Enumerable
                .Range(0, HostGroup.Size)
                .Select(async host =>
                {
                    for (int call = host; call < ApiCalls; call += HostGroup.Size)
                    {
                        await hosts.CallAsync(host, "call", api.Port);
                    }
                })
        );
        await WaitForJobsAsync(ApiCalls);
        Console.WriteLine(
            $"| {ApiCalls} calls to an API that allows {LimitedApi.CallsPerSecond} per second | {api.Accepted} accepted, {api.Refused} refused, in {time.Elapsed.TotalSeconds:0.0} s |"
        );
    }

    private async Task MeasureSmallTenantAsync(int jobs)
    {
        await FillPausedAsync("fill", jobs);
        await hosts.CallAsync(0, "pause", 0);
        for (int i = 0; i < SmallTenantProbes; i++)
        {
            await hosts.CallAsync(i % HostGroup.Size, "probe-partition");
        }

        double waiting = _handled + jobs + SmallTenantProbes - (await hosts.CallAllAsync("handled")).Sum();
        Console.WriteLine(
            $"| from enqueue to start behind {jobs:N0} jobs of another tenant, the slowest of {SmallTenantProbes} | {(await hosts.CallAllAsync("slowest")).Max():0} ms ({waiting:N0} still waited) |"
        );
        await WaitForJobsAsync(jobs + SmallTenantProbes);
    }

    private async Task<double> MeasureBacklogAsync(string command, int jobs)
    {
        await FillPausedAsync(command, jobs);
        var time = Stopwatch.StartNew();
        await hosts.CallAsync(0, "pause", 0);
        await WaitForJobsAsync(jobs);
        return jobs / time.Elapsed.TotalSeconds;
    }

    private async Task MeasureSchedulesAsync(int schedules)
    {
        var time = Stopwatch.StartNew();
        DateTimeOffset due = DateTimeOffset.FromUnixTimeSeconds((long)await hosts.CallAsync(0, "schedules", schedules));
        Console.WriteLine($"| set {schedules:N0} schedules | {time.Elapsed.TotalSeconds:0.0} s |");
        await WaitForJobsAsync(schedules);
        Console.WriteLine($"| from their common time until all their jobs have run | {(DateTimeOffset.UtcNow - due).TotalSeconds:0.0} s |");
        Console.WriteLine($"| jobs that have run twice | {(await hosts.CallAllAsync("handled")).Sum() - _handled} |");
        Console.WriteLine($"| memory of a host | {(await hosts.CallAllAsync("memory")).Median():0} MiB |");
    }

    private async Task FillPausedAsync(string command, int jobs)
    {
        await hosts.CallAsync(0, "pause", 1);
        await hosts.CallAsync(0, command, jobs);
    }

    private Task WaitForJobsAsync(int count) => hosts.WaitAsync("handled", _handled += count);
}
