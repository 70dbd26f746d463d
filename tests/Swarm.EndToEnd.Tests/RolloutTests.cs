// SPDX-License-Identifier: Apache-2.0
using System.Net.Http.Json;
using System.Net.Sockets;

namespace Swarm.EndToEnd.Tests;

/// <summary>Replaces the processes of the sample Shop as a Deployment of Kubernetes does: with a readiness probe, and with SIGTERM.</summary>
[Level(TestLevel.Smoke)]
public sealed class RolloutTests : IAsyncDisposable
{
    private const int Replicas = 3;

    private readonly string _home = Directory.CreateTempSubdirectory("rollout-").FullName;
    private readonly HttpClient _http = new() { Timeout = TestLimits.Hang };
    private readonly string[] _nodes = [.. Enumerable.Range(0, 2 * Replicas).Select(static _ => $"127.0.0.1:{TestPorts.Take()}")];
    private readonly string[] _urls = [.. Enumerable.Range(0, 2 * Replicas).Select(static _ => $"http://127.0.0.1:{TestPorts.Take()}")];
    private readonly List<NodeProcess> _hosts = [];

    public async ValueTask DisposeAsync()
    {
        foreach (NodeProcess host in _hosts)
        {
            await host.DisposeAsync();
        }

        _http.Dispose();
        Directory.Delete(_home, recursive: true);
    }

    [Fact]
    public async Task EachHost_IsReplacedByAnEmptyOne_TheKeysStay_AndTheOldNodesDisappear()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        string[] tenants = ["a", "b", "c"];
        Enumerable.Range(0, Replicas).ToList().ForEach(host => Start(host, firstPeer: 0));
        await Task.WhenAll(Enumerable.Range(0, Replicas).Select(WaitUntilReadyAsync));
        (await _http.PutAsJsonAsync($"{_urls[0]}/tenants", tenants, cancel)).EnsureSuccessStatusCode().Dispose();

        for (int old = 0; old < Replicas; old++)
        {
            Start(old + Replicas, firstPeer: old + 1);
            await WaitUntilReadyAsync(old + Replicas);
            Assert.Equal(0, await _hosts[old].StopAsync());
        }

        foreach (string tenant in tenants)
        {
            string owner = await _http.GetStringAsync(new Uri($"{_urls[^1]}/tenants/{tenant}"), cancel);
            Assert.StartsWith($"{tenant} runs in process", owner, StringComparison.Ordinal);
        }

        string socket = Path.Combine(_home, $"{Replicas}", "swarm.sock");
        await Eventually.TrueAsync("only the new hosts are nodes", async () =>
            (await Swarmctl.RunAsync(socket, "node", "ls")).Rows.Count() == Replicas
        );
        Assert.Contains("needs no recovery", (await Swarmctl.RunAsync(socket, "cluster", "recover")).Error, StringComparison.Ordinal);
    }

    private void Start(int host, int firstPeer) =>
        _hosts.Add(
            NodeProcess.StartProgram(
                Tool.Path("Shop"),
                new Dictionary<string, string>
                {
                    ["Swarm__Peers"] = string.Join(',', _nodes.Skip(firstPeer).Take(Replicas)),
                    ["Swarm__Secret"] = "0123456789abcdef0123456789abcdef",
                    ["Swarm__Hostname"] = $"host-{host}",
                    ["Swarm__Addresses__Listen"] = _nodes[host],
                    ["Swarm__StateDirectory"] = Path.Combine(_home, $"{host}"),
                    ["Swarm__Storage__IsEphemeral"] = "true",
                },
                "--urls",
                _urls[host]
            )
        );

    private Task WaitUntilReadyAsync(int host) =>
        Eventually.TrueAsync(
            $"host-{host} is ready",
            () => IsReadyAsync(host),
            () => Task.FromResult(string.Join("\n--\n", _hosts.Select(static h => h.Output)))
        );

    private async Task<bool> IsReadyAsync(int host)
    {
        try
        {
            return await _http.GetStringAsync(new Uri($"{_urls[host]}/health/ready")) == "ready\n";
        }
        catch (Exception e) when (e is HttpRequestException or SocketException)
        {
            return false;
        }
    }
}
