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
                // The first idle step lets the JIT compiler finish optimizing. The table keeps only the last row for each step name.
                var options = ScaleOptions.Parse([.. program, "join", "idle:20", "idle:15", "create:10000"]);
                ScaleTable table = await ScaleRun.RunAsync(options);
                comparison.Add("1,000 nodes join: CPU time of the manager, s", options.Name, table.Get("join", "manager_s"));
                comparison.Add("idle manager: % of a CPU", options.Name, table.Get("idle", "core_%"));
                comparison.Add("10,000 replicas until all run, s", options.Name, table.Get("create", "wall_s"));
                comparison.Add("memory afterwards, MiB", options.Name, table.Get("create", "rss_mib"));
            }
        }

        comparison.Print();
    }
}
