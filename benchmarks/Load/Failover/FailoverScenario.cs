// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Threading.Channels;

namespace Load.Failover;

/// <summary>
/// Measures the disruption that <c>kill -9</c> causes in three EmbeddedHost sample processes, each calling a service by name.
/// </summary>
internal sealed class FailoverScenario(string program, string directory, CancellationToken stop)
{
    private const int Hosts = 3;
    private const int Replicas = 6;
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan CallInterval = TimeSpan.FromMilliseconds(20);
    private static readonly HttpClient Http = new();

    private readonly Channel<(int Host, string[] Words, TimeSpan Time)> _events = Channel.CreateUnbounded<(int, string[], TimeSpan)>();
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly string _secret = RandomNumberGenerator.GetHexString(64);
    private readonly string[] _addresses = Loopback.FindStableAddresses(2 * Hosts);
    private readonly Process?[] _processes = new Process?[Hosts];
    private readonly string[] _roles = ["", "", ""];
    private readonly Dictionary<string, int> _replicas = [];
    private readonly Queue<string> _lastLines = new();
    private int _holder = -1;
    private int _failures;
    private TimeSpan _now;
    private TimeSpan _lastFailure;
    private TimeSpan _lastStart;

    /// <summary>Kills the leader and a follower, each the given number of times.</summary>
    /// <remarks>Each pair of kills gets a new cluster, because a third crash could quarantine the replicas.</remarks>
    public static async Task RunAsync(string program, string directory, int kills, CancellationToken stop)
    {
        var all = new List<Round>();
        for (int pair = 0; pair < kills; pair++)
        {
            all.AddRange(await new FailoverScenario(program, Path.Combine(directory, $"{pair}"), stop).KillTwiceAsync());
        }

        foreach (IGrouping<string, Round> rounds in all.GroupBy(r => r.Role).OrderBy(g => g.Key))
        {
            Console.WriteLine(
                $"{rounds.Key}, {rounds.Count()} kills, median (max) in s: replicas {Summarize(rounds, r => r.Replicas)}, "
                    + $"leader-only work {Summarize(rounds.Where(r => r.LeaderOnly > 0), r => r.LeaderOnly)}, "
                    + $"last failed call {Summarize(rounds, r => r.LastFailure)}"
            );
        }
    }

    private async Task<Round[]> KillTwiceAsync()
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Task[] calls = [.. Enumerable.Range(0, Hosts).Select(host => CallAsync(host, end.Token))];
        try
        {
            Enumerable.Range(0, Hosts).ToList().ForEach(Start);
            Round follower = await RunRoundAsync("follower");
            Start(Array.IndexOf(_processes, null));
            return [follower, await RunRoundAsync("leader")];
        }
        finally
        {
            await end.CancelAsync();
            await Task.WhenAll([.. calls, .. Enumerable.Range(0, Hosts).Select(KillAsync)]);
        }
    }

    private static string Summarize(IEnumerable<Round> rounds, Func<Round, double> value)
    {
        double[] sorted = [.. rounds.Select(value).Order()];
        return sorted.Length == 0 ? "-" : string.Create(CultureInfo.InvariantCulture, $"{sorted.Median():0.00} ({sorted[^1]:0.00})");
    }

    private async Task<Round> RunRoundAsync(string role)
    {
        await WaitForQuietAsync(() => CountReplicas(SelectHost(role)) is > 0 and < Replicas);
        int killed = SelectHost(role);
        int lost = CountReplicas(killed);
        bool wasHolder = _holder == killed;
        TimeSpan start = _clock.Elapsed;
        _failures = 0;
        _lastFailure = start;
        await KillAsync(killed);
        await ReadUntilAsync("the replicas run elsewhere", () => _now > start && !_replicas.ContainsValue(killed));
        TimeSpan replicas = _now - start;
        await ReadUntilAsync("the leader-only work runs elsewhere", () => _holder != killed);
        TimeSpan leaderOnly = wasHolder ? _now - start : TimeSpan.Zero;
        await ReadUntilAsync("no call fails", () => _now - _lastFailure > QuietTime);
        var round = new Round(role, replicas.TotalSeconds, leaderOnly.TotalSeconds, (_lastFailure - start).TotalSeconds);
        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"kill -9 of host-{killed + 1} ({role}): {lost} replicas ran again after {round.Replicas:0.00} s; leader-only work was interrupted for "
                    + $"{round.LeaderOnly:0.00} s; {_failures} calls failed, the last after {round.LastFailure:0.00} s"
            )
        );
        _roles[killed] = "";
        return round;
    }

    // Prefers the host that runs the leader-only work, so that its failover is measured too.
    private int SelectHost(string role) =>
        Enumerable.Range(0, Hosts).Where(host => _roles[host] == role).DefaultIfEmpty(-1).MaxBy(host => host == _holder);

    private int CountReplicas(int host) => _replicas.Values.Count(h => h == host);

    private Task WaitForQuietAsync(Func<bool> condition) =>
        ReadUntilAsync("three managers run all work", () =>
            !_roles.Contains("")
            && _holder >= 0
            && _replicas.Count == Replicas
            && _now - _lastStart > QuietTime
            && _now - _lastFailure > QuietTime
            && condition()
        );

    private void Start(int host)
    {
        string[] arguments =
        [
            "--node-name",
            $"host-{host + 1}",
            "--cluster-dir",
            directory,
            "--peers",
            string.Join(',', _addresses[..Hosts]),
            "--listen",
            _addresses[host],
            "--urls",
            $"http://{_addresses[Hosts + host]}",
        ];
        var info = new ProcessStartInfo(program, arguments)
        {
            RedirectStandardOutput = true,
            Environment = { ["Cluster__Secret"] = _secret },
        };
        Process process = _processes[host] = Process.Start(info)!;
        process.OutputDataReceived += (_, e) => Report(host, e.Data ?? "");
        process.BeginOutputReadLine();
    }

    private async Task KillAsync(int host)
    {
        using Process? process = _processes[host];
        _processes[host] = null;
        process?.Kill();
        await (process?.WaitForExitAsync(CancellationToken.None) ?? Task.CompletedTask);
    }

    private void Report(int host, string line) => _events.Writer.TryWrite((host, line.Split(' '), _clock.Elapsed));

    // Reports every call's result, so that time advances even when nothing else happens. Calls count only once the host is a manager.
    private async Task CallAsync(int host, CancellationToken end)
    {
        var server = new Uri($"http://{_addresses[Hosts + host]}");
        using var timer = new PeriodicTimer(CallInterval);
        while (!end.IsCancellationRequested && await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            try
            {
                string[] managers = (await Http.GetStringAsync(new Uri(server, "managers"), end)).Split('\n');
                string? own =
                    managers.Length == Hosts
                        ? Array.Find(managers, m => m.StartsWith(_addresses[host] + " ", StringComparison.Ordinal))
                        : null;
                using HttpResponseMessage? response = own is null ? null : await Http.GetAsync(new Uri(server, "greeter"), end);
                Report(host, response is null ? "starts" : $"call {response.StatusCode} {own}");
            }
            catch (Exception e) when (e is HttpRequestException or SocketException or OperationCanceledException)
            {
                Report(host, "starts");
            }
        }
    }

    private async Task ReadUntilAsync(string what, Func<bool> condition)
    {
        TimeSpan end = _clock.Elapsed + Limit;
        while (!condition())
        {
            (int host, string[] words, _now) = await _events.Reader.ReadAsync(stop);
            Record(host, words);
            if (_now > end)
            {
                throw new TimeoutException($"this did not happen within {Limit}: {what}.\nRecent output:\n{string.Join('\n', _lastLines)}");
            }
        }
    }

    private void Record(int host, string[] words)
    {
        switch (words)
        {
            case ["replica", string slot, ..]:
                _replicas[slot] = host;
                _lastStart = _now;
                break;
            case ["term", ..]:
                _holder = host;
                _lastStart = _now;
                break;
            case ["call", string status, _, string role]:
                _lastStart = _roles[host].Length == 0 ? _now : _lastStart;
                _roles[host] = role;
                (_failures, _lastFailure) = status == nameof(HttpStatusCode.OK) ? (_failures, _lastFailure) : (_failures + 1, _now);
                break;
            case not ["starts"]:
                _lastLines.Enqueue($"host-{host + 1}: {string.Join(' ', words)}");
                _ = _lastLines.Count > 60 && _lastLines.TryDequeue(out _);
                break;
        }
    }

    private sealed record Round(string Role, double Replicas, double LeaderOnly, double LastFailure);
}
