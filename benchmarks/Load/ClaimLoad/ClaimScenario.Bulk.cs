// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Load.Hosts;

namespace Load.ClaimLoad;

// Measures how much a bulk enqueue slows the jobs that are running, in a queue with the default concurrency.
internal sealed partial class ClaimScenario
{
    private const int Backlog = 60_000;
    private const int Added = 5_000;

    public static Task<int> RunBulkAsync() => RunOnHostsAsync(static scenario => scenario.MeasureBulkAsync());

    private async Task MeasureBulkAsync()
    {
        await hosts.WaitAsync("manager", HostGroup.Size);
        await hosts.CallAsync(0, "pause", 1);
        await hosts.CallAsync(0, "import", Backlog);
        await hosts.WaitAsync("handled", Backlog / 4);
        List<(double Alone, double During, double Stored)> rounds = [];
        for (int round = 0; round < Rounds; round++)
        {
            (double alone, _) = await MeasureRateAsync(() => Task.Delay(TimeSpan.FromSeconds(1)));
            (double during, double seconds) = await MeasureRateAsync(() => hosts.CallAsync(round % HostGroup.Size, "fill", Added));
            rounds.Add((alone, during, Added / seconds));
        }

        if ((await hosts.CallAllAsync("handled")).Sum() >= Backlog)
        {
            throw new InvalidDataException("the backlog ran out during the measurement");
        }

        Console.WriteLine("| work | result |\n|---|---|");
        Console.WriteLine($"| waiting jobs run per second | {rounds.Select(static r => r.Alone).Median():N0} |");
        Console.WriteLine($"| share of that rate during a bulk enqueue | {rounds.Select(static r => r.During / r.Alone).Median():P0} |");
        Console.WriteLine($"| jobs that it stores per second | {rounds.Select(static r => r.Stored).Median():N0} |");
    }

    private async Task<(double Rate, double Seconds)> MeasureRateAsync(Func<Task> during)
    {
        double before = (await hosts.CallAllAsync("handled")).Sum();
        var time = Stopwatch.StartNew();
        await during();
        double handled = (await hosts.CallAllAsync("handled")).Sum() - before;
        return (handled / time.Elapsed.TotalSeconds, time.Elapsed.TotalSeconds);
    }
}
