// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;

namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the examples in docs/guides/service-discovery.md, with processes as tasks.</summary>
[Collection(OneWorkerCluster.Name)]
public sealed class ServiceDiscoveryDocumentTests(OneWorkerCluster fixture) : IDisposable
{
    private const string Document = "docs/guides/service-discovery.md";

    private readonly ProcessCluster _cluster = fixture.Cluster;
    private readonly string _home = Directory.CreateTempSubdirectory("discovery-").FullName;

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Fact]
    public async Task Examples_InOrder_ReachTheService()
    {
        string file = Path.Combine(_home, "app.swarm");
        await using var swarm = new SwarmClient(_cluster.Socket);
        (await swarm.Clients.CreateAsync("discovery", cancellationToken: TestContext.Current.CancellationToken)).Save(file);

        string printed = await DocumentedCode.RunAsync(
            Document,
            "RunningWhenListening()",
            ("admin.swarm", file),
            ("/opt/web/Web", Tool.Replica)
        );
        Assert.Equal("3 tasks are running", printed.Trim());

        printed = await DocumentedCode.RunAsync(Document, "ConfigureHttpClientDefaults", ("app.swarm", file));
        Assert.StartsWith("service web\n", printed, StringComparison.Ordinal);

        printed = await DocumentedCode.RunAsync(Document, "new SwarmEndpoints(", ("app.swarm", file));
        Assert.Matches(@"^(127\.0\.0\.1:\d+\n){3}$", printed);

        printed = await DocumentedCode.RunAsync(
            Document,
            "LoadFromSwarm(",
            ("gateway.swarm", file),
            (
                "await app.RunAsync(\"http://0.0.0.0:8080\");",
                $$"""
                app.Urls.Add("http://127.0.0.1:{{ProcessCluster.FreePort()}}");
                await app.StartAsync();
                using var http = new HttpClient();
                using var request = new HttpRequestMessage(HttpMethod.Get, app.Urls.First());
                request.Headers.Host = "shop.example";
                Console.WriteLine(await (await http.SendAsync(request)).Content.ReadAsStringAsync());
                await app.StopAsync();
                """
            )
        );
        Assert.StartsWith("service web\n", printed, StringComparison.Ordinal);

        (await _cluster.CtlAsync("service", "rm", "web")).Succeeded();
        await _cluster.WaitUntilAsync("no task of web exists", async () =>
            !(await _cluster.CtlAsync("task", "ls", "--all")).Rows.Any(static r => r[1].StartsWith("web.", StringComparison.Ordinal))
        );
        (await _cluster.CtlAsync("client", "revoke", "discovery")).Succeeded();
    }
}
