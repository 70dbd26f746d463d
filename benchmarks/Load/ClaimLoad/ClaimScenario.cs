// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Load.Hosts;

namespace Load.ClaimLoad;

/// <summary>Measures jobs, keys and locks on three processes, with disks and TLS.</summary>
internal sealed partial class ClaimScenario(HostGroup hosts, string directory, string storage)
{
    private const int RequestsOfCaller = 500;
    private const int Callers = 64;
    private const int Probes = 600;

    // The first rounds warm up the JIT compiler.
    private const int WarmUpRounds = 2;
    private const int Rounds = 3;

    private readonly string[] _addresses = Loopback.FindAddresses(HostGroup.Size);
    private double _lostLeases;
    private double _overlaps;
    private double _longestPause;

    public static Task<int> RunAsync(string[] args)
    {
        int keys = args.Length > 0 ? int.Parse(args[0], null) : 10_000;
        int waiting = args.Length > 1 ? int.Parse(args[1], null) : 0;
        return RunOnHostsAsync(scenario => scenario.MeasureAsync(keys, waiting), args.Length > 2 ? args[2] : "0");
    }

    private static Task<int> RunOnHostsAsync(Func<ClaimScenario, Task> measure, string storage = "0") =>
        ProcessRun.RunAsync(
            async (state, stop) =>
            {
                using var group = new HostGroup("claims", stop) { Timeout = TimeSpan.FromMinutes(15) };
                var scenario = new ClaimScenario(group, state, storage);
                await group.StartAsync(scenario.GetSettings, together: true);
                await measure(scenario);
                await scenario.RequireNoFaultsAsync();
            }
        );

    private string GetStateDirectory(int host) => Path.Combine(directory, $"host-{host}");

    private string[] GetSettings(int host) => [GetStateDirectory(host), _addresses[host], string.Join(',', _addresses), storage];

    private async Task MeasureAsync(int keys, int waiting)
    {
        await hosts.WaitAsync("manager", HostGroup.Size);
        await hosts.CallAllAsync("lock");
        Console.WriteLine("| work | result |\n|---|---|");

        var time = Stopwatch.StartNew();
        keys = (int)await hosts.CallAsync(0, "keys", keys);
        await hosts.WaitAsync("running", keys);
        Console.WriteLine($"| {keys:N0} keys in new processes, until all run | {time.Elapsed.TotalSeconds:0.0} s |");
        await PrintMemoryAsync("with a third of these keys");
        if (waiting == 0)
        {
            await MeasureCallsAsync();
        }
        else
        {
            waiting = await FillAsync(waiting);
        }

        // Killing the leader is the worst case: recovery includes an election, and the new leader must also read any backlog.
        int leader = Array.IndexOf(await hosts.CallAllAsync("leader"), 1);
        await CountFaultsAsync(leader);
        time.Restart();
        hosts.Kill(leader);
        await hosts.WaitAsync("running", keys);
        Console.WriteLine($"| after kill -9 of the leader, until all keys run again | {time.Elapsed.TotalSeconds:0.0} s |");
        if (waiting > 0)
        {
            time.Restart();
            Directory.Delete(GetStateDirectory(leader), recursive: true);
            hosts.Add(GetSettings(leader));
            await hosts.WaitAsync("resources", HostGroup.Size * (waiting + keys));
            Console.WriteLine($"| until a new manager has all waiting jobs | {time.Elapsed.TotalSeconds:0.0} s |");
            await PrintMemoryAsync("after that");
            await MeasureFullCollectionsAsync();
            time.Restart();
            await hosts.CallAsync(0, "pause", 0);
            await hosts.WaitAsync("handled", waiting);
            Console.WriteLine($"| until the hosts have run the waiting jobs | {time.Elapsed.TotalSeconds:0.0} s |");
        }
    }

    // The runtime occasionally runs a blocking full collection on its own, so force one to make every run include that worst case.
    private async Task MeasureFullCollectionsAsync()
    {
        var pauses = new List<double>();
        for (int host = 0; host < HostGroup.Size; host++)
        {
            pauses.Add(await hosts.CallAsync(host, "collect"));
            await hosts.CallAllAsync("lock");
        }

        double[] heaps = await hosts.CallAllAsync("heap");
        Console.WriteLine($"| live heap of the smallest and the largest host | {heaps.Min():0} MiB; {heaps.Max():0} MiB |");
        Console.WriteLine($"| CPU time for a blocking collection of those heaps | {pauses.Min():0.00} s; {pauses.Max():0.00} s |");
    }

    private async Task CountFaultsAsync(int host)
    {
        _lostLeases += await hosts.CallAsync(host, "lost");
        _overlaps += await hosts.CallAsync(host, "overlaps");
        _longestPause = Math.Max(_longestPause, await hosts.CallAsync(host, "longest-pause"));
    }

    private async Task RequireNoFaultsAsync()
    {
        for (int host = 0; host < hosts.Count; host++)
        {
            await CountFaultsAsync(host);
        }

        Console.WriteLine($"| longest GC pause | {_longestPause:0.00} s |");
        Console.WriteLine($"| leases lost by running hosts | {_lostLeases} |");
        Console.WriteLine($"| keys that ran on two hosts at once | {_overlaps} |");
        if (_lostLeases + _overlaps > 0)
        {
            throw new InvalidDataException($"running hosts lost {_lostLeases} leases, and {_overlaps} keys ran on two hosts at once");
        }
    }

    private async Task MeasureCallsAsync()
    {
        for (int i = 0; i < HostGroup.Size; i++)
        {
            await hosts.CallAsync(i, "callers", (Callers + i) / HostGroup.Size);
        }

        var rates = new List<double>();
        for (int round = 1; round <= WarmUpRounds + Rounds; round++)
        {
            var time = Stopwatch.StartNew();
            await hosts.CallAllAsync("enqueue", RequestsOfCaller);
            await hosts.WaitAsync("handled", round * Callers * RequestsOfCaller);
            rates.Add(Callers * RequestsOfCaller / time.Elapsed.TotalSeconds);
        }

        string all = string.Join("; ", rates.Select(static rate => $"{rate:N0}"));
        Console.WriteLine($"| empty jobs per second, {Callers} callers | {rates[WarmUpRounds..].Median():N0} (all rounds: {all}) |");
        var locks = new List<double>();
        for (int i = 0; i < Probes; i++)
        {
            await hosts.CallAsync(i % HostGroup.Size, "probe-and-wait");
            locks.Add(await hosts.CallAsync(i % HostGroup.Size, "lock"));
        }

        Console.WriteLine($"| from enqueue to start, idle | {(await hosts.CallAllAsync("latency")).Median():0.0} ms |");
        Console.WriteLine($"| acquire and release a free lock | {locks.Median():0.0} ms |");
    }

    private async Task<int> FillAsync(int waiting)
    {
        await hosts.CallAsync(0, "pause", 1);
        var time = Stopwatch.StartNew();
        int stored = (int)await hosts.CallAsync(0, "fill", waiting);
        Console.WriteLine($"| enqueue {stored:N0} jobs of a paused queue | {time.Elapsed.TotalSeconds:0.0} s |");
        await PrintMemoryAsync("with these jobs");
        return stored;
    }

    private async Task PrintMemoryAsync(string state)
    {
        Console.WriteLine($"| memory of a host {state} | {(await hosts.CallAllAsync("memory")).Median():0} MiB |");
        Console.WriteLine($"| longest GC pause so far | {(await hosts.CallAllAsync("longest-pause")).Max():0.00} s |");
    }
}
