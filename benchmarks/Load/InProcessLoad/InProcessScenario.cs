// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;

namespace Load.InProcessLoad;

/// <summary>
/// Measures in-process tasks on a single disk-backed host that runs one service with many replicas. Each round reports, per task, the time
/// until all tasks are committed as RUNNING and the memory growth. It also reports CPU time, which is less sensitive to other load on the
/// machine. The service and its tasks are removed between rounds.
/// </summary>
/// <remarks>Arguments: [TASKS] [ROUNDS]. SWARM_BENCH_DIR selects the disk.</remarks>
internal static class InProcessScenario
{
    public static async Task<int> RunAsync(string[] args)
    {
        int tasks = args.Length > 0 ? int.Parse(args[0], CultureInfo.InvariantCulture) : 10_000;
        int rounds = args.Length > 1 ? int.Parse(args[1], CultureInfo.InvariantCulture) : 5;
        await using LoadHost host = await LoadHost.StartAsync();
        var times = new List<double>();
        var worked = new List<double>();
        var held = new List<double>();
        for (int round = 1; round <= rounds; round++)
        {
            long before = GC.GetTotalMemory(forceFullCollection: true);
            TimeSpan processors = Environment.CpuUsage.TotalTime;
            var watch = Stopwatch.StartNew();
            await host.RunServiceAsync(tasks);
            times.Add(watch.Elapsed.TotalMicroseconds / tasks);
            worked.Add((Environment.CpuUsage.TotalTime - processors).TotalMicroseconds / tasks);
            held.Add((GC.GetTotalMemory(forceFullCollection: true) - before) / (double)tasks);
            watch.Restart();
            await host.RemoveServiceAsync();
            Console.WriteLine(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"round {round}: {times[^1]:0} µs ({worked[^1]:0} µs CPU time) and {held[^1]:0} bytes per task; "
                        + $"{watch.Elapsed.TotalMicroseconds / tasks:0} µs per task to remove them"
                )
            );
        }

        times.Sort();
        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{tasks} tasks in one host, {rounds} rounds: median {times.Median():0} µs (max {times[^1]:0}), "
                    + $"{worked.Median():0} µs CPU time, and {held.Median():0} bytes per task"
            )
        );
        return 0;
    }
}
