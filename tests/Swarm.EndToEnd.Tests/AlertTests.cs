// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;

namespace Swarm.EndToEnd.Tests;

/// <summary>Tests the alerts in docs/prometheus-alerts.yml with a real Prometheus.</summary>
[Needs("prometheus", "promtool")]
public sealed partial class AlertTests
{
    private static readonly string s_file = Path.Combine(Tool.Root, "docs", "prometheus-alerts.yml");

    [Fact]
    public async Task EachFault_HasAnAlertWithItsName()
    {
        string[] names = ["node-1", "node-2", "node-3", "node-4", "node-5"];
        var metrics = names.ToDictionary(static n => n, static _ => $"127.0.0.1:{ProcessCluster.FreePort()}", StringComparer.Ordinal);
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(
            workers: 1,
            name => ["--executor", "process", "--process-user", Environment.UserName, "--listen-metrics", metrics[name]],
            heartbeatPeriod: TimeSpan.FromSeconds(1)
        );

        // Removing the alerts' pending period keeps the test short, but also lets faults that heal by themselves fire an alert.
        string rules = WaitingTime().Replace(await File.ReadAllTextAsync(s_file, TestContext.Current.CancellationToken), "");
        await using Prometheus prometheus = await Prometheus.StartAsync(cluster.Directory, metrics.Values, rules);
        NodeProcess lost = cluster.StartWorker("node-3");
        NodeProcess second = StartManager("node-4");
        NodeProcess third = StartManager("node-5");
        await cluster.WaitForNodesAsync(5);
        (await cluster.CreateSleeperAsync("updated", 2, "--update-failure-action", "pause")).Succeeded();
        (await cluster.CreateSleeperAsync("waiting", 1, "--constraint", "node.hostname==none")).Succeeded();
        (
            await cluster.CtlAsync(
                "service",
                "create",
                "--name",
                "crashing",
                "--runtime",
                "process",
                "--command",
                "/bin/false",
                "--restart-delay",
                "100ms"
            )
        ).Succeeded();
        (await cluster.CtlAsync("service", "update", "updated", "--command", "/bin/false")).Succeeded();
        await lost.KillAsync();
        await ExpectAsync("SwarmTasksPending", "waiting");
        await ExpectAsync("SwarmTasksCrashing", "crashing");
        await ExpectAsync("SwarmUpdatePaused", "updated");
        await ExpectAsync("SwarmNodeDown", "node-3");

        // The task that paused the update fails again after every restart, so the last check doesn't depend on machine speed.
        await ExpectAsync("SwarmTasksCrashing", "updated");

        await third.KillAsync();
        await ExpectAsync("SwarmManagerUnreachable", "node-5");
        await second.KillAsync();
        await ExpectAsync("SwarmWithoutLeader", "no leader");
        await cluster.ManagerProcess.KillAsync();

        // A crash loop alert keeps firing for a few minutes, because its tasks do run between failures.
        await WaitAsync("only the missing leader is a new alert", static alerts =>
            alerts.Select(static a => a.Name).Order().SequenceEqual(["SwarmTasksCrashing", "SwarmTasksCrashing", "SwarmWithoutLeader"])
        );

        NodeProcess StartManager(string name) =>
            cluster.Start(
                name,
                "--join-addr",
                cluster.Address,
                "--join-token",
                cluster.ManagerToken,
                "--listen-remote-api",
                $"127.0.0.1:{ProcessCluster.FreePort()}",
                "--listen-control-api",
                Path.Combine(cluster.Directory, name, "swarm.sock")
            );

        Task ExpectAsync(string alert, string name) =>
            WaitAsync($"{alert} names {name}", alerts =>
                alerts.Any(a => a.Name == alert && a.Text.Contains(name, StringComparison.Ordinal))
            );

        async Task WaitAsync(string what, Func<IReadOnlyList<(string Name, string Text)>, bool> condition)
        {
            IReadOnlyList<(string Name, string Text)> alerts = [];
            await Eventually.TrueAsync(
                what,
                async () => condition(alerts = await prometheus.ReadAlertsAsync()),
                () => Task.FromResult($"alerts: {string.Join("; ", alerts)}\n{prometheus.Output}")
            );
        }
    }

    // These faults take days or would harm the machine, so this test supplies their metrics instead of running a cluster.
    [Theory]
    [InlineData(
        "SwarmCertificateExpires",
        "swarm_node_certificate_remaining_seconds{swarm_node_id='n', swarm_node_name='node-1'}: 1000000x2000",
        "swarm_node_certificate_renewals_total{swarm_node_id='n', outcome='failed'}: 1+1x2000"
    )]
    [InlineData("SwarmHostCertificateExpires", "swarm_cluster_host_certificate_remaining_seconds{host='shop.example'}: 86400x2000")]
    [InlineData("SwarmScheduleProblem", "swarm_cluster_problems{problem='schedule', service='backup'}: 1x2000")]
    [InlineData("SwarmSnapshotsFailing", "swarm_cluster_snapshots_failing{step='save'}: 1x2000")]
    [InlineData("", "swarm_cluster_snapshots_failing{step='save'}: 0x2000")]
    [InlineData("SwarmLeaderChangesOften", "swarm_raft_elections_total{instance='a'}: 1+1x2000")]
    [InlineData("SwarmNodeProblem", "swarm_cluster_problems{problem='node-problem', node='node-1'}: 1x2000")]
    [InlineData("SwarmNodeNotReady", "swarm_node_ready{swarm_node_name='node-1'}: 0x2000")]
    [InlineData(
        "SwarmSlowDisk",
        "swarm_raft_write_duration_seconds_sum{instance='a'}: 0+60x2000",
        "swarm_raft_write_duration_seconds_count{instance='a'}: 0+60x2000"
    )]
    [InlineData("SwarmNodeOverloaded", "swarm_node_overloaded{swarm_node_name='node-1', cause='disk'}: 1x2000")]
    [InlineData("SwarmSheddingLoad", "swarm_rpc_calls_shed_total{instance='a', kind='read'}: 0+100x2000")]
    [InlineData("SwarmSheddingLoad", "swarm_rpc_connections_rejected_total{instance='a', reason='overload'}: 0+100x2000")]
    [InlineData("SwarmSheddingLoad", "swarm_manager_nodes_held{instance='a'}: 5x2000")]
    [InlineData("", "swarm_rpc_connections_rejected_total{instance='a', reason='certificate'}: 0+100x2000")]
    [InlineData("SwarmInternalError", "swarm_store_alarms_total{instance='a'}: 0+1x2000")]
    [InlineData(
        "",
        "swarm_raft_elections_total{instance='a'}: 0x1770 5x100",
        "swarm_raft_elections_total{instance='b'}: 0x1770 5x100",
        "swarm_raft_elections_total{instance='c'}: 0x1770 5x100"
    )]
    [InlineData(
        "",
        "swarm_node_ready{swarm_node_name='node-1'}: 1x2000",
        "swarm_cluster_problems{problem='node-down', node='node-1'}: 1 0x2000"
    )]
    public async Task Metrics_OfAFault_FireOnlyItsAlert(string alert, params string[] metrics)
    {
        string directory = Directory.CreateTempSubdirectory("swarm-alerts-").FullName;
        try
        {
            string[] series = ["swarm_manager_leading{instance='a'}: 1x2000", .. metrics];
            string test = Path.Combine(directory, "test.yml");
            await File.WriteAllTextAsync(
                test,
                $"""
                rule_files: ['{s_file}']
                evaluation_interval: 1m
                tests:
                  - interval: 1m
                    input_series:
                {string.Join(
                    '\n',
                    series.Select(static s =>
                        $"      - series: \"{s.Split(": ")[0].Replace('\'', '`')}\"\n        values: {s.Split(": ")[1]}"
                    )
                )}
                    promql_expr_test:
                      - expr: count by (alertname) (ALERTS{'{'}alertstate="firing"{'}'})
                        eval_time: 30h
                        exp_samples: [{(alert.Length == 0 ? "" : $"{{labels: '{{alertname=\"{alert}\"}}', value: 1}}")}]
                """,
                TestContext.Current.CancellationToken
            );
            (await Tool.RunProgramAsync(Prometheus.Find("promtool"), null, "test", "rules", test)).Succeeded();
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    [GeneratedRegex("(?m)^ +for: .*\n")]
    private static partial Regex WaitingTime();
}
