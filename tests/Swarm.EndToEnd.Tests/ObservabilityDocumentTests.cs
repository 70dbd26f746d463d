// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the program in docs/guides/monitoring.md.</summary>
public sealed class ObservabilityDocumentTests : IDisposable
{
    private readonly string _home = Directory.CreateTempSubdirectory("observability-").FullName;

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Fact]
    public async Task Example_ServesTheMetricsOfItsNode()
    {
        string printed = await DocumentedCode.RunAsync(
            "docs/guides/monitoring.md",
            "AddPrometheusExporter",
            DocumentedCode.StateIn($"{_home}/node"),
            (
                "await app.RunAsync(\"http://127.0.0.1:9323\");",
                $$"""
                app.Urls.Add("http://127.0.0.1:{{ProcessCluster.FreePort()}}");
                await app.StartAsync();
                using var http = new HttpClient();
                Console.WriteLine(await http.GetStringAsync(app.Urls.First() + "/metrics"));
                await app.StopAsync();
                await app.DisposeAsync();
                """
            )
        );

        Assert.Matches(@"(?m)^swarm_manager_leading\{[^}]*\} 1\b", printed);
        Assert.Matches(@"(?m)^swarm_raft_write_duration_seconds_count\{[^}]*swarm_raft_group=""managers""", printed);
    }
}
