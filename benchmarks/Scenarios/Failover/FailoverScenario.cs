// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;

namespace Failover;

/// <summary>
/// Measures what <c>kill -9</c> interrupts in a cluster of three processes under load. Each round kills the process with the leader-only work,
/// and starts it again. The rounds continue until this process was the leader N times, and a follower N times.
/// </summary>
/// <remarks>Arguments: [N]. SWARM_BENCH_DIR selects the disk.</remarks>
internal sealed class FailoverScenario(string directory)
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(3);

    private readonly Channel<(int Host, string[] Words, TimeSpan Time)> _lines = Channel.CreateUnbounded<(int, string[], TimeSpan)>();
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly string[] _addresses = [FreeAddress(), FreeAddress(), FreeAddress()];
    private readonly Process?[] _processes = new Process?[3];
    private readonly string[] _roles = ["", "", ""];
    private readonly Dictionary<string, int> _copies = [];
    private string _token = "";
    private int _holder = -1;
    private int _failures;
    private TimeSpan _now;
    private TimeSpan _lastFailure;

    public static async Task<int> RunAsync(string[] args)
    {
        int kills = args.Length > 0 ? int.Parse(args[0], CultureInfo.InvariantCulture) : 100;
        string root = Environment.GetEnvironmentVariable("SWARM_BENCH_DIR") ?? Path.GetTempPath();
        DirectoryInfo state = Directory.CreateDirectory(Path.Combine(root, Path.GetRandomFileName()));
        var scenario = new FailoverScenario(state.FullName);
        try
        {
            foreach (IGrouping<string, Round> rounds in (await scenario.MeasureAsync(kills)).GroupBy(r => r.Role).OrderBy(g => g.Key))
            {
                Console.WriteLine($"{rounds.Key}, {rounds.Count()} kills, median (max) in s: copies {Summarize(rounds, r => r.Copies)}, "
                    + $"leader-only work {Summarize(rounds, r => r.LeaderOnly)}, last failed call {Summarize(rounds, r => r.LastFailure)}");
            }

            return 0;
        }
        finally
        {
            await Task.WhenAll(Enumerable.Range(0, 3).Select(scenario.KillAsync));
            state.Delete(recursive: true);
        }
    }

    private static string Summarize(IEnumerable<Round> rounds, Func<Round, double> value)
    {
        double[] sorted = [.. rounds.Select(value).Order()];
        return string.Create(CultureInfo.InvariantCulture, $"{sorted[sorted.Length / 2]:0.00} ({sorted[^1]:0.00})");
    }

    private static string FreeAddress()
    {
        using var probe = new TcpListener(IPAddress.Loopback, 0);
        probe.Start();
        return probe.LocalEndpoint.ToString()!;
    }

    private async Task<List<Round>> MeasureAsync(int kills)
    {
        for (int host = 0; host < 3; host++)
        {
            await StartAsync(host);
        }

        var rounds = new List<Round>();
        while (Math.Min(rounds.Count(r => r.Role == "leader"), rounds.Count(r => r.Role == "follower")) < kills)
        {
            TimeSpan ready = _now;
            await ReadUntilAsync(() => _holder >= 0 && _copies.Count == FailoverHost.Copies && _now - ready > QuietTime && _now - _lastFailure > QuietTime);
            (int killed, string role, TimeSpan start) = (_holder, _roles[_holder], _clock.Elapsed);
            (_failures, _lastFailure) = (0, start);
            await KillAsync(killed);
            await ReadUntilAsync(() => _now > start && !_copies.ContainsValue(killed));
            TimeSpan copies = _now - start;
            await ReadUntilAsync(() => _holder != killed);
            var round = new Round(role, copies.TotalSeconds, (_now - start).TotalSeconds, (_lastFailure - start).TotalSeconds);
            rounds.Add(round);
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"{role}: copies {round.Copies:0.00} s, leader-only work {round.LeaderOnly:0.00} s, "
                + $"{_failures} failed calls, the last after {round.LastFailure:0.00} s"));
            await StartAsync(killed);
        }

        return rounds;
    }

    private async Task StartAsync(int host)
    {
        string[] join = _token.Length == 0 ? ["", ""] : [_addresses[host == 0 ? 1 : 0], _token];
        string[] arguments = ["failover-host", Path.Combine(directory, $"host-{host + 1}"), _addresses[host], .. join];
        Process process = _processes[host] = Process.Start(
            new ProcessStartInfo(Environment.ProcessPath!, arguments) { RedirectStandardOutput = true, RedirectStandardInput = true })!;
        process.OutputDataReceived += (_, e) => _lines.Writer.TryWrite((host, (e.Data ?? "").Split(' '), _clock.Elapsed));
        process.BeginOutputReadLine();
        _roles[host] = "";
        await ReadUntilAsync(() => _roles[host] is "leader" or "follower");
    }

    private async Task KillAsync(int host)
    {
        using Process? process = _processes[host];
        _processes[host] = null;
        process?.Kill();
        await (process?.WaitForExitAsync() ?? Task.CompletedTask);
    }

    // Each running process prints a line for each call. So the time also advances if nothing else happens.
    private async Task ReadUntilAsync(Func<bool> condition)
    {
        using var limit = new CancellationTokenSource(Limit);
        while (!condition())
        {
            (int host, string[] words, _now) = await _lines.Reader.ReadAsync(limit.Token);
            switch (words)
            {
                case ["token", string token]:
                    _token = token;
                    break;
                case ["copy", string slot]:
                    _copies[slot] = host;
                    break;
                case ["term", _]:
                    _holder = host;
                    break;
                case [string result, string role]:
                    _roles[host] = role;
                    (_failures, _lastFailure) = result == "failed" ? (_failures + 1, _now) : (_failures, _lastFailure);
                    break;
            }
        }
    }

    private sealed record Round(string Role, double Copies, double LeaderOnly, double LastFailure);
}
