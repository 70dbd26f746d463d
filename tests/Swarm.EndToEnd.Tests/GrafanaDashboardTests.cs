// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Swarm.EndToEnd.Tests;

/// <summary>Runs every query in docs/grafana-dashboard.json against a real Prometheus that scrapes a cluster.</summary>
[Needs("prometheus")]
public sealed partial class GrafanaDashboardTests
{
    [Fact]
    public async Task Queries_ReturnData()
    {
        var metrics = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["node-1"] = $"127.0.0.1:{ProcessCluster.FreePort()}",
            ["node-2"] = $"127.0.0.1:{ProcessCluster.FreePort()}",
        };
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 1, name =>
            ["--executor", "process", "--process-user", Environment.UserName, "--listen-metrics", metrics[name]]
        );
        (await cluster.CreateSleeperAsync("runs", 2)).Succeeded();
        (await cluster.CreateSleeperAsync("waits", 1, "--constraint", "node.hostname==none")).Succeeded();
        await cluster.WaitForReplicasAsync("runs", "2/2");
        await using Prometheus prometheus = await Prometheus.StartAsync(cluster.Directory, metrics.Values);

        // Rate queries need a task that started while Prometheus was running.
        await Eventually.TrueAsync(
            "Prometheus collects all nodes",
            () => prometheus.HasDataAsync("sum(up) == 2"),
            () => Task.FromResult(prometheus.Output)
        );
        (await cluster.CreateSleeperAsync("later", 2)).Succeeded();
        var queries = ReadQueries().ToList();
        Assert.InRange(queries.Count, 20, 100);
        await Eventually.TrueAsync(
            "each query returns data",
            async () =>
            {
                foreach (string query in queries.ToList())
                {
                    if (await prometheus.HasDataAsync(query))
                    {
                        queries.Remove(query);
                    }
                }

                return queries.Count == 0;
            },
            () => Task.FromResult($"these queries return no data:\n{string.Join('\n', queries)}\n{prometheus.Output}")
        );
    }

    private static IEnumerable<string> ReadQueries()
    {
        using var dashboard = JsonDocument.Parse(File.ReadAllText(Path.Combine(Tool.Root, "docs", "grafana-dashboard.json")));
        return
        [
            .. dashboard
                .RootElement.GetProperty("panels")
                .EnumerateArray()
                .Where(static panel => panel.TryGetProperty("targets", out _))
                .SelectMany(static panel => panel.GetProperty("targets").EnumerateArray())
                .Select(static target => Variable().Replace(target.GetProperty("expr").GetString()!, "1m"))
                .Distinct(),
        ];
    }

    [GeneratedRegex(@"\$__rate_interval")]
    private static partial Regex Variable();
}
