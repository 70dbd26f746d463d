// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;

namespace Load.RunLoad;

/// <summary>One way to do the work. It invokes the callback as soon as it has the result, before any cleanup.</summary>
internal sealed record Contender(string Name, Func<Action, Task> RunAsync);

/// <summary>Alternates between two contenders, and waits for each one's background cleanup so that the other never pays for it.</summary>
internal sealed class RunComparison(int rounds, Func<Task> waitForCleanup, CancellationToken stop)
{
    private const int Concurrency = 16;

    public int Samples { get; init; } = 10;

    /// <summary>Gets the number of runs per throughput measurement. If 0, only the time to the result is reported.</summary>
    public int BatchSize { get; init; }

    public int WarmUpRounds { get; init; } = 1;

    public async Task RunAsync(Contender baseline, Contender subject)
    {
        await waitForCleanup();
        var results = new List<Measurement[]>();
        for (int round = -WarmUpRounds; round < rounds; round++)
        {
            Measurement[] pair = [new(baseline), new(subject)];
            await MeasureAsync(round % 2 == 0 ? pair : [pair[1], pair[0]]);
            if (round >= 0)
            {
                results.Add(pair);
            }
        }

        Console.WriteLine($"{$"Median of {rounds} rounds", -42}{baseline.Name, 14}{subject.Name, 14}{"ratio", 8}   ratio per round");
        Print("until the result (ms)", static m => m.UntilResult.Median());
        if (BatchSize > 0)
        {
            Print("until deleted (ms)", static m => m.UntilDeleted.Median());
            Print($"per second, {Concurrency} at a time, with deletion", static m => m.Rate);
        }

        void Print(string name, Func<Measurement, double> read)
        {
            double theirs = results.Select(p => read(p[0])).Median();
            double ours = results.Select(p => read(p[1])).Median();
            string ratios = string.Join(' ', results.Select(p => $"{read(p[1]) / read(p[0]):0.000}"));
            Console.WriteLine($"{name, -42}{theirs, 14:0.00}{ours, 14:0.00}{ours / theirs, 8:0.000}   {ratios}");
        }
    }

    private async Task MeasureAsync(Measurement[] pair)
    {
        for (int sample = 0; sample < Samples * pair.Length; sample++)
        {
            Measurement current = pair[sample % pair.Length];
            var watch = Stopwatch.StartNew();
            await current.Contender.RunAsync(() => current.UntilResult.Add(watch.Elapsed.TotalMilliseconds));
            await waitForCleanup();
            current.UntilDeleted.Add(watch.Elapsed.TotalMilliseconds);

            // The node and the manager still have their own records to delete.
            await Task.Delay(10, stop);
        }

        var options = new ParallelOptions { MaxDegreeOfParallelism = Concurrency, CancellationToken = stop };
        foreach (Measurement current in pair)
        {
            var watch = Stopwatch.StartNew();
            await Parallel.ForAsync(0, BatchSize, options, async (_, _) => await current.Contender.RunAsync(static () => { }));
            await waitForCleanup();
            current.Rate = BatchSize / watch.Elapsed.TotalSeconds;
            await Task.Delay(300, stop);
        }
    }

    private sealed record Measurement(Contender Contender)
    {
        public List<double> UntilResult { get; } = [];

        public List<double> UntilDeleted { get; } = [];

        public double Rate { get; set; }
    }
}
