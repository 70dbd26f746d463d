// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;
using Swarm.Testing;

namespace Load.Converge;

/// <summary>
/// Measures an in-process cluster in real time: how long it takes from creating a service until all its tasks are running, and the memory
/// per running task. Memory includes the store, dispatcher, agent and executor.
/// </summary>
/// <remarks>Arguments: [RUNS] [NODES] [TASKS].</remarks>
internal static class ConvergeScenario
{
    public static async Task<int> RunAsync(string[] args)
    {
        int runs = args.Length > 0 ? int.Parse(args[0], CultureInfo.InvariantCulture) : 20;
        int nodes = args.Length > 1 ? int.Parse(args[1], CultureInfo.InvariantCulture) : 3;
        ulong tasks = args.Length > 2 ? ulong.Parse(args[2], CultureInfo.InvariantCulture) : 300;
        var times = new List<double>();
        var taskBytes = new List<double>();
        for (int run = 0; run < runs; run++)
        {
            await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions { Workers = nodes - 1 });
            long before = GC.GetTotalMemory(forceFullCollection: true);
            var watch = Stopwatch.StartNew();
            await cluster.Client.Services.CreateAsync(TestWorkload.Service("web", tasks));
            await cluster.ConvergeAsync(TimeSpan.FromMinutes(1));
            times.Add(watch.Elapsed.TotalMilliseconds);
            taskBytes.Add((GC.GetTotalMemory(forceFullCollection: true) - before) / (double)tasks);
            Console.WriteLine(
                string.Create(CultureInfo.InvariantCulture, $"run {run + 1}: {times[^1]:0} ms, {taskBytes[^1]:0} bytes per task")
            );
        }

        times.Sort();
        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{nodes} nodes, {tasks} tasks, {runs} runs: median {times.Median():0} ms, maximum {times[^1]:0} ms; "
                    + $"{times.Median() * 1000 / tasks:0} µs and {taskBytes.Median():0} bytes per task"
            )
        );
        return 0;
    }
}
