// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using System.Text.RegularExpressions;

namespace Swarm.EndToEnd.Tests;

/// <summary>Tests <c>swarmd --listen-metrics</c>.</summary>
public sealed class MetricsListenerTests : IDisposable
{
    private readonly string _home = Directory.CreateTempSubdirectory("swarm-e2e-").FullName;

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Fact]
    public async Task Metrics_OfAManager_IncludeItsClusterItsCallsAndTheRuntime()
    {
        string address = $"127.0.0.1:{ProcessCluster.FreePort()}";
        await using NodeProcess node = Start(address);
        using var http = new HttpClient { Timeout = TestLimits.Hang };
        string metrics = "";
        string[] expected =
        [
            "swarm_manager_leading",
            "swarm_cluster_nodes",
            "swarm_raft_disk_size_bytes",
            "swarm_store_turn_duration_seconds_bucket",
            "http_server_request_duration_seconds_count",
            "dotnet_gc_collections_total",
        ];
        await Eventually.TrueAsync(
            $"all of {string.Join(", ", expected)}",
            async () =>
            {
                try
                {
                    metrics = await http.GetStringAsync($"http://{address}/metrics", TestContext.Current.CancellationToken);
                }
                catch (Exception e) when (e is HttpRequestException or SocketException)
                {
                    return false; // The program is still starting.
                }

                return Array.TrueForAll(expected, e => metrics.Contains($"\n{e}", StringComparison.Ordinal));
            },
            () => Task.FromResult($"{metrics}\n{node.Output}")
        );

        Assert.Equal(0, await node.StopAsync());
    }

    [Fact]
    public async Task Metrics_HaveTheNamesOfSwarmKit_AndTheNodeReportsItsHealth()
    {
        string address = $"127.0.0.1:{ProcessCluster.FreePort()}";
        string document = await File.ReadAllTextAsync(
            Path.Combine(Tool.Root, "docs", "guides", "monitoring.md"),
            TestContext.Current.CancellationToken
        );
        string options = Regex.Match(document, "(?m)^swarmd (--listen-metrics .+)$").Groups[1].Value;
        await using NodeProcess node = StartWith(options.Replace("127.0.0.1:9323", address, StringComparison.Ordinal).Split(' '));
        using var http = new HttpClient { Timeout = TestLimits.Hang };
        string ready = "";
        const string settled = "healthy: session with";
        await Eventually.TrueAsync(
            "the node is ready",
            async () =>
            {
                try
                {
                    using HttpResponseMessage response = await http.GetAsync(
                        new Uri($"http://{address}/readyz"),
                        TestContext.Current.CancellationToken
                    );
                    ready = await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);

                    // On a slow machine, the node is degraded until its networks have started, and that also returns status 200.
                    return response.IsSuccessStatusCode && ready.StartsWith(settled, StringComparison.Ordinal);
                }
                catch (Exception e) when (e is HttpRequestException or SocketException)
                {
                    return false; // The program is still starting.
                }
            },
            () => Task.FromResult($"{ready}\n{node.Output}")
        );
        Assert.Equal("ok\n", await http.GetStringAsync($"http://{address}/healthz", TestContext.Current.CancellationToken));

        // A node does not call its own manager over gRPC.
        (await Tool.RunAsync("swarmctl", null, "--socket", Path.Combine(_home, "swarm.sock"), "node", "ls")).Succeeded();
        string metrics = "";
        await Eventually.TrueAsync(
            "the manager counts the call",
            async () =>
                (metrics = await http.GetStringAsync($"http://{address}/metrics", TestContext.Current.CancellationToken)).Contains(
                    "grpc_code=\"OK\"",
                    StringComparison.Ordinal
                ),
            () => Task.FromResult(metrics)
        );

        string[] expected =
        [
            @"swarm_node_info\{[^}]*node_id=""[a-z0-9]{25}""[^}]*\} 1",
            @"swarm_node_manager(\{[^}]*\})? 1",
            @"swarm_manager_leader(\{[^}]*\})? 1",
            @"swarm_manager_nodes\{[^}]*state=""ready""[^}]*\} 1",
            @"swarm_manager_nodes\{[^}]*state=""down""[^}]*\} 0",
            @"swarm_manager_tasks_total\{[^}]*state=""running""[^}]*\} 0",
            @"swarm_manager_services_total(\{[^}]*\})? 0",
            @"swarm_manager_networks_total(\{[^}]*\})? [1-9]",
            @"swarm_manager_secrets_total(\{[^}]*\})? 0",
            @"swarm_manager_configs_total(\{[^}]*\})? 0",
            "swarm_raft_transaction_latency_seconds_count",
            "swarm_store_write_tx_latency_seconds_count",
            @"grpc_server_handled_total\{[^}]*grpc_code=""OK""",
            "grpc_server_handling_seconds_bucket",
            "swarm_raft_commit_duration_seconds_bucket",
        ];
        Assert.All(expected, e => Assert.Matches($"(?m)^{e}", metrics));
    }

    [Theory]
    [InlineData("9323", "--listen-metrics '9323' must be IP:PORT, for example 127.0.0.1:9323")]
    [InlineData("metrics.local:9323", "--listen-metrics 'metrics.local:9323' must be IP:PORT, for example 127.0.0.1:9323")]
    public async Task Address_ThatIsNotValid_IsOneClearError(string address, string error)
    {
        await using NodeProcess node = Start(address);

        Assert.Equal($"Error: {error}", await node.WaitForExitAsync());
        Assert.Equal(1, node.ExitCode);
    }

    [Fact]
    public async Task Address_InUse_EndsTheStartWithOneClearError()
    {
        using var other = new TcpListener(System.Net.IPAddress.Loopback, 0);
        other.Start();
        await using NodeProcess node = Start(other.LocalEndpoint.ToString()!);

        // If another test runs a node, this node also logs that it cannot connect tasks to networks.
        string error = Assert.Single((await node.WaitForExitAsync()).Split('\n'), static l =>
            l.StartsWith("Error: ", StringComparison.Ordinal)
        );

        Assert.StartsWith($"Error: cannot serve metrics at {other.LocalEndpoint}: ", error, StringComparison.Ordinal);
        MessageAssert.Mentions(error, "--listen-metrics IP:PORT");
        Assert.Equal(1, node.ExitCode);
    }

    private NodeProcess Start(string metrics) => StartWith("--listen-metrics", metrics);

    private NodeProcess StartWith(params string[] options) =>
        NodeProcess.Start([
            "-d",
            Path.Combine(_home, "node"),
            "--executor",
            "process",
            "--process-user",
            Environment.UserName,
            "--listen-control-api",
            Path.Combine(_home, "swarm.sock"),
            "--listen-remote-api",
            $"127.0.0.1:{ProcessCluster.FreePort()}",
            .. options,
        ]);
}
