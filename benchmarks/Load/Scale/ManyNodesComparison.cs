// SPDX-License-Identifier: Apache-2.0
namespace Load.Scale;

/// <summary>Runs the same 1,000-node steps against each manager implementation in turn.</summary>
internal static class ManyNodesComparison
{
    /// <param name="programs">Option and path pairs, such as --swarmd PATH.</param>
    public static async Task RunAsync(string[] programs)
    {
        var comparison = new Comparison();
        for (int run = 0; run < Comparison.Runs; run++)
        {
            foreach (string[] program in programs.Chunk(2))
            {
                // The first latency and idle steps warm up the JIT compiler. The table keeps only the last row for each step name.
                string[] steps = ["join", "latency:40", "idle:10", "idle:15", "latency:100", "create:10000"];
                var options = ScaleOptions.Parse([.. program, .. steps]);
                ScaleTable table = await ScaleRun.RunAsync(options);
                comparison.Add("1,000 nodes join: CPU time of the manager, s", options.Name, table.Get("join", "manager_s"));
                comparison.Add("idle manager: % of a CPU", options.Name, table.Get("idle", "core_%"));
                comparison.Add("a new task reaches its node, median, ms", options.Name, table.Get("latency", "p50_ms"));
                comparison.Add("the same, 99th percentile of 100, ms", options.Name, table.Get("latency", "p99_ms"));
                comparison.Add("10,000 replicas until all run, s", options.Name, table.Get("create", "wall_s"));
                comparison.Add("memory afterwards, MiB", options.Name, table.Get("create", "rss_mib"));
            }
        }

        comparison.Print();
    }
}
