// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Http.Json;
using System.Net.Sockets;
using Microsoft.AspNetCore.SignalR.Client;

namespace Swarm.EndToEnd.Tests;

/// <summary>Replaces the Shop sample's processes the way a Kubernetes Deployment does, with a readiness probe and SIGTERM.</summary>
public sealed class RolloutTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const int Replicas = 3;
    private const int Workers = 2;

    private readonly string _home = Directory.CreateTempSubdirectory("rollout-").FullName;
    private readonly HttpClient _http = new() { Timeout = TestLimits.Hang };
    private readonly string[] _nodes =
    [
        .. Enumerable.Range(0, (2 * Replicas) + Workers).Select(static _ => $"127.0.0.1:{TestPorts.Take()}"),
    ];
    private readonly string[] _urls =
    [
        .. Enumerable.Range(0, (2 * Replicas) + Workers).Select(static _ => $"http://127.0.0.1:{TestPorts.Take()}"),
    ];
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
            string owner = await _http.GetStringAsync(new Uri($"{_urls[(2 * Replicas) - 1]}/tenants/{tenant}"), cancel);
            Assert.StartsWith($"{tenant} is running in process", owner, StringComparison.Ordinal);
        }

        string socket = Path.Combine(_home, $"{Replicas}", "swarm.sock");
        await Eventually.TrueAsync("only the new hosts are nodes", async () =>
            (await Swarmctl.RunAsync(socket, "node", "ls")).Rows.Count() == Replicas
        );
        Assert.Contains("does not need recovery", (await Swarmctl.RunAsync(socket, "cluster", "recover")).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ClientsOfSignalR_OnTwoWorkers_GetEachMessage_DuringARollout_AndAfterTheKillOfARelay()
    {
        const int FirstWorker = 2 * Replicas;
        int[] first = [0, 1, 2, FirstWorker, FirstWorker + 1];
        Array.ForEach(first, host => Start(host, firstPeer: 0));
        await Task.WhenAll(first.Select(WaitUntilReadyAsync));
        await using HubConnection speaker = new HubConnectionBuilder().WithUrl($"{_urls[FirstWorker]}/live").Build();
        await using HubConnection listener = new HubConnectionBuilder().WithUrl($"{_urls[FirstWorker + 1]}/live").Build();
        ConcurrentQueue<(string Text, long Time)> heard = [];
        listener.On<string>("news", text => heard.Enqueue((text, Stopwatch.GetTimestamp())));
        await Task.WhenAll(speaker.StartAsync(), listener.StartAsync());
        await listener.InvokeAsync("Say", "hello");
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        Task<int> speaking = SpeakAsync();

        for (int old = 0; old < Replicas; old++)
        {
            Start(old + Replicas, firstPeer: old + 1);
            await WaitUntilReadyAsync(old + Replicas);
            await Task.WhenAll(Enumerable.Range((old * 20) + 1, 20).Select(order => OrderAsync(old, order)));
            Assert.Equal(0, await _hosts[old].StopAsync());
        }

        await Eventually.TrueAsync("the jobs of all hosts were heard", () => Task.FromResult(CountMails() == Replicas * 20));
        int beforeKill = heard.Count;

        // A worker publishes through the relay with which it has its oldest open call.
        await _hosts[first.Length].KillAsync();
        await Eventually.TrueAsync("messages flow again", () => Task.FromResult(heard.Count > beforeKill + 100));
        timer.Dispose();
        int said = await speaking;
        await Eventually.TrueAsync("the last message has come", () => Task.FromResult(heard.Any(news => news.Text == $"{said - 1}")));

        Assert.Equal(
            Enumerable.Range(0, said).Select(static i => $"{i}"),
            heard.Select(static news => news.Text).Where(static t => char.IsDigit(t[0]))
        );
        TimeSpan silence = heard
            .Skip(beforeKill - 1)
            .Zip(heard.Skip(beforeKill), static (a, b) => Stopwatch.GetElapsedTime(a.Time, b.Time))
            .Max();
        output.WriteLine($"{said} messages. The longest silence after the kill: {silence.TotalSeconds:0.00} s");

        int CountMails() =>
            heard
                .Where(static news => news.Text.Contains("mail", StringComparison.Ordinal))
                .DistinctBy(static news => news.Text.Split(' ')[^1])
                .Count();

        async Task OrderAsync(int host, int order) =>
            (await _http.PostAsync(new Uri($"{_urls[host]}/orders/{order}"), null)).EnsureSuccessStatusCode().Dispose();

        async Task<int> SpeakAsync()
        {
            int count = 0;
            for (; await timer.WaitForNextTickAsync(); count++)
            {
                await speaker.InvokeAsync("Say", $"{count}");
            }

            return count;
        }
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
                    ["Swarm__Cluster__CanVote"] = $"{host < 2 * Replicas}",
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
