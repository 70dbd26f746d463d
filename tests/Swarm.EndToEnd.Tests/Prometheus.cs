// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Text.Json;

namespace Swarm.EndToEnd.Tests;

/// <summary>A real Prometheus that scrapes the nodes every second.</summary>
internal sealed class Prometheus : IAsyncDisposable
{
    private readonly NodeProcess _process;
    private readonly HttpClient _http;

    private Prometheus(NodeProcess process, string address)
    {
        _process = process;
        _http = new HttpClient { BaseAddress = new Uri($"http://{address}"), Timeout = TestLimits.Hang };
    }

    public string Output => _process.Output;

    /// <summary>Gets the path of a Prometheus executable. test.sh downloads them.</summary>
    public static string Find(string program) => TestMachine.FindProgram(program) ?? program;

    /// <summary>Starts Prometheus.</summary>
    /// <param name="directory">A directory for its files.</param>
    /// <param name="targets">The scrape targets, as HOST:PORT.</param>
    /// <param name="rules">The contents of the alerting rules file, or null for none.</param>
    public static async Task<Prometheus> StartAsync(string directory, IEnumerable<string> targets, string? rules = null)
    {
        string address = $"127.0.0.1:{ProcessCluster.FreePort()}";
        string configuration = Path.Combine(directory, "prometheus.yml");
        await File.WriteAllTextAsync(Path.Combine(directory, "rules.yml"), rules ?? "", TestContext.Current.CancellationToken);
        await File.WriteAllTextAsync(
            configuration,
            $"""
            global:
              scrape_interval: 1s
              evaluation_interval: 1s
            rule_files: [rules.yml]
            scrape_configs:
              - job_name: swarm
                static_configs:
                  - targets: [{string.Join(", ", targets.Select(static m => $"'{m}'"))}]
            """,
            TestContext.Current.CancellationToken
        );
        return new Prometheus(
            NodeProcess.StartProgram(
                Find("prometheus"),
                [],
                $"--config.file={configuration}",
                $"--storage.tsdb.path={Path.Combine(directory, "prometheus")}",
                $"--web.listen-address={address}"
            ),
            address
        );
    }

    /// <summary>Gets whether a query returns data. NaN doesn't count, because Grafana shows nothing for it.</summary>
    public async Task<bool> HasDataAsync(string query) =>
        await GetAsync($"/api/v1/query?query={Uri.EscapeDataString(query)}") is { } data
        && data.GetProperty("result").EnumerateArray().Any(static series => series.GetProperty("value")[1].GetString() != "NaN");

    /// <summary>Gets the name and text of each firing alert.</summary>
    public async Task<IReadOnlyList<(string Name, string Text)>> ReadAlertsAsync() =>
        await GetAsync("/api/v1/alerts") is { } data
            ?
            [
                .. data.GetProperty("alerts")
                    .EnumerateArray()
                    .Where(static alert => alert.GetProperty("state").GetString() == "firing")
                    .Select(static alert =>
                        (
                            alert.GetProperty("labels").GetProperty("alertname").GetString()!,
                            alert.GetProperty("annotations").GetProperty("summary").GetString()!
                        )
                    ),
            ]
            : [];

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        return _process.DisposeAsync();
    }

    // Returns null while Prometheus is starting.
    private async Task<JsonElement?> GetAsync(string path)
    {
        try
        {
            using var json = JsonDocument.Parse(await _http.GetStringAsync(path, TestContext.Current.CancellationToken));
            return json.RootElement.GetProperty("data").Clone();
        }
        catch (HttpRequestException e) when (e.StatusCode is null or HttpStatusCode.ServiceUnavailable)
        {
            return null;
        }
    }
}
